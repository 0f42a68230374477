name: Quorate simulator
description: Runs a scenario on new seeds. Draws the first run that fails, and shrinks it.
inputs:
  scenario:
    description: A name from `quorate sim list`, the file of a scenario, or all
    default: random
  seeds:
    description: Number of seeds in each run of the workflow
    default: '200'
  jobs:
    description: Processes that share the seeds
    default: '2'
  shrink:
    description: Time limit for shrinking
    default: 5m
  issue:
    description: Number of an issue that gets a comment if a seed fails
    default: ''
  artifact:
    description: Name of the artifact; each use of the action in a workflow needs its own
    default: simulation
runs:
  using: composite
  steps:
    # Inputs go through the environment, because an expression in `run` would become a part of the script.
    - id: simulate
      shell: bash
      run: sh "$GITHUB_ACTION_PATH/simulate.sh"
      env:
        SCENARIO: ${{ inputs.scenario }}
        SEEDS: ${{ inputs.seeds }}
        JOBS: ${{ inputs.jobs }}
        SHRINK: ${{ inputs.shrink }}
        ISSUE: ${{ inputs.issue }}
        GH_TOKEN: ${{ github.token }}
    - if: ${{ always() && steps.simulate.outputs.folder }}
      uses: actions/upload-artifact@v4
      with:
        name: ${{ inputs.artifact }}
        path: ${{ steps.simulate.outputs.folder }}
outputs:
  folder:
    description: Folder with junit.xml and the other files of the artifact
    value: ${{ steps.simulate.outputs.folder }}

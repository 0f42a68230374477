# Checks of the official conformance runner that a node doesn't pass, each with its reason. The runner fails if another
# check fails, and also if one of these passes. A server is expected to have the runner's own example tools, resources
# and prompts. Quorate has none that only pretend, so test/api/mcp.test.ts checks the same with the real ones.
server:
  # They call an example tool, such as test_simple_text, that returns a fixed text, image, sound, error or progress.
  - tools-call-simple-text:tools-call-simple-text
  - tools-call-image:tools-call-image
  - tools-call-audio:tools-call-audio
  - tools-call-embedded-resource:tools-call-embedded-resource
  - tools-call-mixed-content:tools-call-mixed-content
  - tools-call-error:tools-call-error
  - tools-call-with-progress:tools-call-with-progress
  # They call the example tools test_missing_capability, test_streaming_elicitation and test_logging_tool.
  - server-stateless:sep-2575-server-rejects-undeclared-capability
  - server-stateless:sep-2575-missing-capability-http-400
  - server-stateless:sep-2575-http-server-no-independent-requests-on-stream
  - server-stateless:sep-2575-server-no-log-without-loglevel
  # They read example resources under test://.
  - resources-read-text:resources-read-text
  - resources-read-binary:resources-read-binary
  - resources-templates-read:resources-templates-read
  # They get example prompts.
  - prompts-get-simple:prompts-get-simple
  - prompts-get-with-args:prompts-get-with-args
  - prompts-get-embedded-resource:prompts-get-embedded-resource
  - prompts-get-with-image:prompts-get-with-image
  # Subscriptions of 2025 need a session, which a node doesn't keep and doesn't declare. The bridge has them.
  - resources-subscribe:resources-subscribe
  - resources-unsubscribe:resources-unsubscribe
  # Warnings that there is no session.
  - server-sse-multiple-streams:server-sse-multiple-streams-session
  # Completion and logging are optional, and not declared.
  - completion-complete:completion-complete
  - logging-set-level:logging-set-level
  - tools-call-with-logging:tools-call-with-logging
  # They call example tools that ask the client for input, a completion or its roots. No tool of Quorate does.
  - tools-call-sampling:tools-call-sampling
  - tools-call-elicitation:tools-call-elicitation
  - elicitation-sep1034-defaults:elicitation-sep1034-general
  - elicitation-sep1330-enums:elicitation-sep1330-general
  - input-required-result-basic-elicitation:sep-2322-elicitation-incomplete
  - input-required-result-basic-sampling:sep-2322-sampling-incomplete
  - input-required-result-basic-list-roots:sep-2322-list-roots-incomplete
  - input-required-result-request-state:sep-2322-request-state-incomplete
  - input-required-result-multiple-input-requests:sep-2322-multiple-inputs-incomplete
  - input-required-result-multi-round:sep-2322-multi-round-r1
  - input-required-result-missing-input-response:sep-2322-missing-response-rerequests
  - input-required-result-non-tool-request:sep-2322-non-tool-incomplete
  - input-required-result-result-type:sep-2322-result-type-included
  - input-required-result-tampered-state:sep-2322-reject-tampered-state
  - input-required-result-capability-check:sep-2322-respect-client-capabilities
  - input-required-result-ignore-extra-params:sep-2322-ignore-unexpected-params

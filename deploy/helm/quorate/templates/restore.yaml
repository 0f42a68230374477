{{- with (.Values.restore).copy }}
{{- $remote := required "restore.copy needs copies.remote, the folder of the copies, such as store:quorate/main" $.Values.copies.remote }}
{{- $pod := print $.Release.Name "-0" }}
{{- $host := printf "%s.%s" $pod (include "quorate.peers" $) }}
{{- $flags := printf "--name %s --http-host %s --peer-host %s" $pod $host $host }}
{{- with $.Values.restore.recoveryKeys }}
{{- $flags = printf "%s --recovery-keys %s" $flags (join "," .) }}
{{- end }}
{{- with $.Values.restore.earlierRecoveries }}
{{- $flags = printf "%s --earlier-recoveries %d" $flags (int .) }}
{{- end }}
# The StatefulSet finds this claim by its name.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $pod }}
  labels: {{- include "quorate.labels" $ | nindent 4 }}
  annotations: { helm.sh/resource-policy: keep }
spec: {{- include "quorate.claimSpec" $ | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "quorate.jobName" (list $ "restore") }}
  labels: {{- include "quorate.toolLabels" (list $ "restore") | nindent 4 }}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {{- include "quorate.toolLabels" (list $ "restore") | nindent 8 }}
    spec:
      {{- include "quorate.podSpec" $ | nindent 6 }}
      restartPolicy: Never
      initContainers:
        - name: download
          {{- include "quorate.rclone" $ | nindent 10 }}
          command:
            - sh
            - -ec
            - |
              # The names of the copies begin with their time.
              copies=$(rclone lsf --files-only --include '*.snap' "$1")
              copy=$(echo "$copies" | if [ "$2" = newest ]; then sort | tail -n 1; else grep -xF -e "$2" || true; fi)
              [ -n "$copy" ] || { echo "$1 has no copy $2" >&2; exit 1; }
              echo "downloading $copy"
              rclone copy --max-depth 1 --include "/$copy" --include "/$copy.history" "$1" /scratch
            - download
            - {{ $remote | quote }}
            - {{ . | quote }}
      containers:
        - name: restore
          {{- include "quorate.container" $ | nindent 10 }}
          command: [sh, -c, 'exec quorate snapshot restore /scratch/*.snap --data-dir "$QUORATE_DATA_DIR" {{ $flags }}']
          env:
            - { name: POD, value: {{ $pod }} }
            {{- include "quorate.dataDir" $ | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/quorate }
            - { name: scratch, mountPath: /scratch }
      volumes:
        - name: data
          persistentVolumeClaim: { claimName: data-{{ $pod }} }
        - { name: scratch, emptyDir: {} }
{{- end }}

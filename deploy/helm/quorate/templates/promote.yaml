{{- with .Values.promote.pod }}
{{- $steps := dict
  "look" "--dry-run"
  "request" "--request /scratch/promotion.json >&2 && cat /scratch/promotion.json"
  "signed" "--signed /etc/quorate/promotion/promotion.json"
  "accept-lost-work" "--i-accept-that-acknowledged-work-may-be-lost" }}
{{- $flags := get $steps $.Values.promote.step }}
{{- with $.Values.promote.earlierRecoveries }}
{{- $flags = printf "--earlier-recoveries %d %s" (int .) $flags }}
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "quorate.jobName" (list $ "promote") }}
  labels: {{- include "quorate.toolLabels" (list $ "promote") | nindent 4 }}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {{- include "quorate.toolLabels" (list $ "promote") | nindent 8 }}
    spec:
      {{- include "quorate.podSpec" $ | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: promote
          {{- include "quorate.container" $ | nindent 10 }}
          command: [sh, -c, 'quorate dr promote --data-dir "$QUORATE_DATA_DIR" {{ if $.Values.promote.force }}--force {{ end }}{{ $flags }}']
          env:
            - { name: POD, value: {{ . }} }
            {{- include "quorate.dataDir" $ | nindent 12 }}
            - { name: QUORATE_AUTH, value: token }
          volumeMounts:
            - { name: data, mountPath: /var/lib/quorate }
            - { name: scratch, mountPath: /scratch }
            - { name: promotion, mountPath: /etc/quorate/promotion, readOnly: true }
      volumes:
        # ReadWriteOncePod keeps the job waiting until the node's pod is gone.
        - name: data
          persistentVolumeClaim: { claimName: data-{{ . }} }
        - { name: scratch, emptyDir: {} }
        - name: promotion
          secret: { secretName: {{ $.Release.Name }}-promotion, defaultMode: 288, optional: true }
{{- end }}

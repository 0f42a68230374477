{{- $name := .Release.Name }}
{{- $service := printf "%s.%s" $name .Release.Namespace }}
{{- $hosts := concat (list $name $service (print $service ".svc") (print $service ".svc.cluster.local")) .Values.allowedHosts }}
{{- $peers := .Values.domain | empty | ternary (print $name "-peers") (print $name "." .Values.domain) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ .Values.replicas }}
  # No pod is ready before a majority runs.
  podManagementPolicy: Parallel
  # A rolling update doesn't look at the other pods, and could take the quorum away.
  updateStrategy: { type: OnDelete }
  selector:
    matchLabels: {{- include "quorate.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "quorate.labels" . | nindent 8 }}
      annotations: {{- toYaml .Values.podAnnotations | nindent 8 }}
    spec:
      {{- include "quorate.podSpec" . | nindent 6 }}
      # The wait for the permit, the drain, and the stop.
      terminationGracePeriodSeconds: {{ add .Values.permitSeconds 45 }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: {{ .Values.whenUnspreadable }}
          labelSelector:
            matchLabels: {{- include "quorate.labels" . | nindent 14 }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "quorate.labels" . | nindent 14 }}
      initContainers:
        # Copies this pod's key, or its join token. The node itself sees no other key, nor the administrator's token.
        - name: identity
          {{- include "quorate.container" . | nindent 10 }}
          env: {{- include "quorate.pod" . | nindent 12 }}
          command:
            - sh
            - -ec
            - |
              umask 077
              mkdir -p "$QUORATE_DATA_DIR"
              cd "$QUORATE_DATA_DIR"
              if [ -e "/etc/quorate/join/$POD" ]; then
                [ -e peers.json ] || cat "/etc/quorate/join/$POD" > join.token
              elif [ -s node.toml ]; then
                exit 0
              elif [ -e "/etc/quorate/founders/$POD.key" ]; then
                cat "/etc/quorate/founders/$POD.key" > key
                cat /etc/quorate/founders/genesis.json > genesis.json
                sync key genesis.json
                if [ -e /etc/quorate/founders/cells.json ]; then
                  cat /etc/quorate/founders/cells.json > cells.json
                  sync cells.json
                fi
                printf 'name = "%s"\ngenesis = "genesis.json"\n' "$POD" > node.toml
                sync node.toml .
              else
                echo "$POD has no key in the Secret {{ $name }}, and no join token in the Secret {{ $name }}-join" >&2
                exit 1
              fi
          volumeMounts:
            - { name: data, mountPath: /var/lib/quorate }
            - { name: founders, mountPath: /etc/quorate/founders, readOnly: true }
            - { name: join, mountPath: /etc/quorate/join, readOnly: true }
      containers:
        - name: quorate
          {{- include "quorate.container" . | nindent 10 }}
          command:
            - sh
            - -ec
            - |
              cd "$QUORATE_DATA_DIR"
              if [ -e join.token ] && [ ! -e peers.json ]; then
                export QUORATE_JOIN={{ .Values.join.url | default (printf "http://%s:7401" $name) }} QUORATE_JOIN_TOKEN_FILE=join.token
                export QUORATE_ROLE={{ .Values.join.role }}
              fi
              exec quorate start
          env:
            {{- include "quorate.pod" . | nindent 12 }}
            - { name: QUORATE_AUTH, value: token }
            - { name: QUORATE_HTTP_HOST, value: 0.0.0.0 }
            - { name: QUORATE_PEER_HOST, value: 0.0.0.0 }
            - { name: QUORATE_ADVERTISE_HTTP, value: 'http://$(POD).{{ $peers }}:7401' }
            - { name: QUORATE_ADVERTISE_PEER, value: '$(POD).{{ $peers }}:7501' }
            - { name: QUORATE_HTTP_ALLOWED_HOSTS, value: {{ join "," $hosts | quote }} }
            {{- with .Values.region }}
            - { name: QUORATE_REGION, value: {{ . | quote }} }
            {{- end }}
            {{- range $variable, $value := .Values.env }}
            - { name: {{ $variable }}, value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }} }
            {{- end }}
          envFrom: {{- toYaml .Values.envFrom | nindent 12 }}
          ports:
            - { name: http, containerPort: 7401 }
            - { name: peer, containerPort: 7501 }
          # A probe of liveness that needs a quorum would restart all nodes in a split of the network.
          livenessProbe:
            httpGet: { path: /livez, port: http }
            timeoutSeconds: 5
            failureThreshold: 6
            # A node that hangs can't ask for the permit.
            terminationGracePeriodSeconds: 45
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
          lifecycle:
            # The disruption budget can't see other regions, so the node waits for the cluster's one permit to restart.
            # Then it hands over if it leads, and moves its clients. This needs no administrator's token.
            preStop:
              exec:
                command: [sh, -c, 'quorate member drain --data-dir "$QUORATE_DATA_DIR" --permit {{ .Values.permitSeconds }}s --within 15s']
          volumeMounts:
            - { name: data, mountPath: /var/lib/quorate }
      volumes:
        - name: founders
          secret: { secretName: {{ $name }}, defaultMode: 288 }
        - name: join
          secret: { secretName: {{ $name }}-join, defaultMode: 288, optional: true }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [{{ .Values.storage.accessMode }}]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size | quote }} }

{{- $name := .Release.Name }}
{{- $tls := .Values.tls | default dict }}

{{- /* Each service, and this pod, by all their names in the cluster. */}}
{{- $hosts := list }}
{{- $namespace := print "." .Release.Namespace }}
{{- range $host := list $name (print $name "-peers") (print "$(POD)." $name "-peers") }}
{{- range list "" $namespace (print $namespace ".svc") (print $namespace ".svc." ($.Values.clusterDomain | default "cluster.local")) }}
{{- $hosts = append $hosts (print $host .) }}
{{- end }}
{{- end }}
{{- with .Values.domain }}
{{- $hosts = append $hosts (print $name "." .) }}
{{- end }}

{{- $variables := dict
  "QUORATE_AUTH" "token"
  "QUORATE_HTTP_HOST" "0.0.0.0"
  "QUORATE_PEER_HOST" "0.0.0.0"
  "QUORATE_ADVERTISE_HTTP" (include "quorate.podUrl" .)
  "QUORATE_ADVERTISE_PEER" (printf "$(POD).%s:7501" (include "quorate.peers" .))
  "QUORATE_HTTP_ALLOWED_HOSTS" (concat $hosts .Values.allowedHosts | join ",")
  "JOIN_URL" (.Values.join.url | default (include "quorate.url" .))
  "JOIN_ROLE" .Values.join.role
  "PEERS_NAME" (printf "%s-peers.%s.svc" $name .Release.Namespace)
  "STOPPED" (join " " (.Values.stopped | default list)) }}
{{- with .Values.region }}
{{- $_ := set $variables "QUORATE_REGION" . }}
{{- end }}
{{- if $tls.secretName }}
{{- $_ := merge $variables (include "quorate.tlsClientVariables" . | fromYaml) (dict
  "QUORATE_HTTP_TLS_CERT" "/etc/quorate/tls/tls.crt"
  "QUORATE_HTTP_TLS_KEY" "/etc/quorate/tls/tls.key"
  "QUORATE_ENDPOINTS" (include "quorate.podUrl" .)) }}
{{- end }}
{{- if $tls.requireClientCertificates }}
{{- $_ := set $variables "QUORATE_HTTP_TLS_CLIENT_CA" "/etc/quorate/tls/ca.crt" }}
{{- end }}
{{- $given := omit (.Values.env | default dict) "QUORATE_DATA_DIR" }}
{{- range keys $given }}
{{- $_ := unset $variables . }}
{{- end }}

{{- $found := list }}
{{- range $pod, $volume := .Values.found }}
{{- $found = append $found (printf "%s=%v" $pod $volume) }}
{{- end }}

{{- /* The kubelet's own probes can't follow the Secret's scheme, show no certificate, and would kill a pod without a node. */}}
{{- $check := "exec env -u QUORATE_ENDPOINTS quorate status --check" }}
{{- $kubeletProbes := and $tls.secretName (not $tls.requireClientCertificates) }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name | quote }}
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
        - name: identity
          {{- include "quorate.container" . | nindent 10 }}
          command:
            - sh
            - -ec
            - |
              {{- .Files.Get "scripts/prepare-volume.sh" | trim | nindent 14 }}
          env:
            {{- include "quorate.pod" . | nindent 12 }}
            - { name: RELEASE, value: {{ $name | quote }} }
            - { name: NAMESPACE, value: {{ .Release.Namespace | quote }} }
            - { name: REPLICAS, value: {{ int .Values.replicas | quote }} }
            - { name: FOUND, value: {{ join " " $found | quote }} }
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
              {{- print ($tls.secretName | empty | ternary "" (include "quorate.trust" .)) (.Files.Get "scripts/start-node.sh") | trim | nindent 14 }}
          env:
            {{- include "quorate.pod" . | nindent 12 }}
            {{- include "quorate.scheme" . | nindent 12 }}
            {{- range $variable, $value := $variables }}
            - { name: {{ $variable }}, value: {{ $value | quote }} }
            {{- end }}
            {{- range $variable, $value := $given }}
            {{- if and (kindIs "map" $value) (hasKey $value "valueFrom") }}
            - { name: {{ $variable | quote }}, valueFrom: {{ toJson $value.valueFrom }} }
            {{- else if not (kindIs "invalid" $value) }}
            - { name: {{ $variable | quote }}, value: {{ include "quorate.text" $value | quote }} }
            {{- end }}
            {{- end }}
          envFrom: {{- concat .Values.envFrom (include "quorate.defaultScheme" . | fromYamlArray) | toYaml | nindent 12 }}
          ports:
            - { name: http, containerPort: 7401 }
            - { name: peer, containerPort: 7501 }
          # A probe of liveness that needs a quorum would restart all nodes in a split of the network.
          livenessProbe:
            {{- if or (not $kubeletProbes) .Values.stopped }}
            exec: { command: [sh, -c, 'case " $STOPPED " in *" $POD "*) exit ;; esac; {{ $check }} live'] }
            {{- else }}
            httpGet: { path: /livez, port: http, scheme: HTTPS }
            {{- end }}
            timeoutSeconds: 5
            failureThreshold: 6
            # A node that hangs can't ask for the permit.
            terminationGracePeriodSeconds: 45
          readinessProbe:
            {{- if not $kubeletProbes }}
            exec: { command: [sh, -c, '{{ $check }} ready'] }
            periodSeconds: 5
            timeoutSeconds: 5
            {{- else }}
            httpGet: { path: /readyz, port: http, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 2
            {{- end }}
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - |
                    {{- .Files.Get "scripts/stop-node.sh" | trim | nindent 20 }}
                    exec quorate member drain --data-dir "$QUORATE_DATA_DIR" --permit {{ int .Values.permitSeconds }}s --within 15s --force
          volumeMounts:
            - { name: data, mountPath: /var/lib/quorate }
            {{- if $tls.secretName }}
            {{- include "quorate.tlsMounts" . | nindent 12 }}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: founders
          secret: { secretName: {{ $name | quote }}, defaultMode: 288 }
        - name: join
          secret: { secretName: {{ $name }}-join, defaultMode: 288, optional: true }
        {{- if $tls.secretName }}
        {{- include "quorate.tlsVolumes" . | nindent 8 }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: {{- include "quorate.claimSpec" . | nindent 8 }}

# Workers whose number follows the queue. It needs KEDA, which drives a HorizontalPodAutoscaler. See docs/deploy.md.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: workers
spec:
  # No replicas: the autoscaler sets them.
  selector:
    matchLabels: { app.kubernetes.io/name: workers }
  template:
    metadata:
      labels: { app.kubernetes.io/name: workers }
    spec:
      automountServiceAccountToken: false
      # The variables of the service would be taken for settings.
      enableServiceLinks: false
      # A `command` replaces the image's tini. With this, the pod's pause container is process 1.
      shareProcessNamespace: true
      # As the Pod Security Standard `restricted` demands.
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: worker
          # Your image, with Quorate and the program that does a task.
          image: quorate:2.0.0
          command: [sh, -c, 'exec quorate agent run --id "$HOSTNAME" --capabilities text --concurrency 4 --exec wc']
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          env:
            - { name: QUORATE_ENDPOINTS, value: 'https://quorate:7401' }
            - { name: QUORATE_CA, value: /etc/quorate/ca.pem }
            # quorate token create --can work --agent 'workers-*' --ttl 365d
            - name: QUORATE_TOKEN
              valueFrom: { secretKeyRef: { name: workers, key: token } }
          volumeMounts:
            - { name: ca, mountPath: /etc/quorate, readOnly: true }
      volumes:
        # Only the authority's certificate. The Secret's other entries are keys.
        - name: ca
          secret: { secretName: quorate, items: [{ key: ca.pem, path: ca.pem }] }
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: workers
spec:
  scaleTargetRef: { name: workers }
  minReplicaCount: 1
  maxReplicaCount: 50
  # The larger wish wins. Every node counts the whole work of its cell: so the maximum of nodes, and the sum of cells.
  triggers:
    # One pod for as many tasks as it runs at once. Running tasks count, or an empty queue would stop busy workers.
    - type: prometheus
      metricType: AverageValue
      metadata:
        serverAddress: http://prometheus.monitoring:9090
        query: sum(max by (cluster, state) (quorate_tasks{state=~"pending|assigned|running"}))
        threshold: '4'
    # More pods while the oldest task has waited for longer than a minute. Tasks of a paused queue don't count.
    - type: prometheus
      metricType: Value
      metadata:
        serverAddress: http://prometheus.monitoring:9090
        query: max(quorate_queue_oldest_ready_seconds unless quorate_queue_paused == 1)
        threshold: '60'

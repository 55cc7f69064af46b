# A pod with the disk of a stopped node, in which you run `graindb recover --data`. Only for the loss of most disks: docs/operations/deploy.md.
apiVersion: v1
kind: Pod
metadata:
  name: graindb-recover
  labels: { app.kubernetes.io/name: graindb, app.kubernetes.io/component: recover }
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  terminationGracePeriodSeconds: 1 # `sleep` gets no SIGTERM as process 1
  securityContext:
    runAsNonRoot: true
    runAsUser: 1654
    runAsGroup: 1654
    fsGroup: 1654
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: recover
      image: registry.example/graindb:0.8.0
      command: [sleep]
      args: [infinity]
      resources:
        requests: { cpu: 100m, memory: 2Gi }
        limits: { memory: 2Gi }
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL] }
      volumeMounts:
        - { name: data, mountPath: /var/lib/graindb }
        - { name: tmp, mountPath: /tmp }
  volumes:
    - { name: data, persistentVolumeClaim: { claimName: data-graindb-1 } } # the claim of the pod whose disk remains
    - { name: tmp, emptyDir: {} }

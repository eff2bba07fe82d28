apiVersion: apps/v1
kind: StatefulSet
metadata: {name: rookery}
spec:
  template:
    spec:
      containers:
        - name: rookery
          volumeMounts:
            - {name: zone, mountPath: /zone, readOnly: true}
      volumes:
        - name: zone
          downwardAPI:
            items: [{path: name, fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}]

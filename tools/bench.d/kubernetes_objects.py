"""The nodes and projects of bench/shape, as objects of Kubernetes. Each comes with the path that creates it."""
from collections.abc import Iterator

from records import Record

SERVICE_SIZES = (3, 3, 1, 1, 2, 2, 2, 3, 3, 5, 5, 5, 10, 10, 10, 15, 20, 30, 50, 120)
STATEFUL_SERVICES = 2
LEASES = "apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
Objects = Iterator[tuple[str, Record]]


def named(name: str, **fields: object) -> Record:
    return {"metadata": {"name": name}, **fields}


def node(name: str) -> Objects:
    capacity = {"cpu": "48", "memory": "192Gi", "ephemeral-storage": "1000000Mi", "pods": "110"}
    yield "api/v1/nodes", {
        "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name}},
        "status": {"capacity": capacity, "allocatable": capacity, "conditions": [{"type": "Ready", "status": "True"}]}}
    yield LEASES, named(name, spec={"holderIdentity": name, "leaseDurationSeconds": 40})


def project(name: str) -> Objects:
    yield "api/v1/namespaces", named(name)
    limits = {"cpu": "600", "memory": "1200000Mi", "ephemeral-storage": "1000000Mi"}
    yield f"api/v1/namespaces/{name}/resourcequotas", named("quota", spec={"hard": limits})
    yield f"apis/rbac.authorization.k8s.io/v1/namespaces/{name}/rolebindings", named(
        "member", roleRef={"kind": "ClusterRole", "name": "edit"}, subjects=[{"kind": "User", "name": name}])
    for index in range(len(SERVICE_SIZES)):
        yield from service(name, index)


def service(namespace: str, index: int) -> Objects:
    name, scope = f"app{index}", f"v1/namespaces/{namespace}"
    labels = {"app": name}
    container: Record = {"name": "main", "image": "server", "ports": [{"name": "http", "containerPort": 80}],
                         "readinessProbe": {"httpGet": {"port": 80}},
                         "resources": {"requests": {"cpu": "1", "memory": "2Gi", "ephemeral-storage": "1Gi"}}}
    pod = {"containers": [container], "automountServiceAccountToken": False}
    spec: Record = {"replicas": SERVICE_SIZES[index], "selector": {"matchLabels": labels},
                    "template": {"metadata": {"labels": labels}, "spec": pod}}
    yield f"api/{scope}/services", named(name, spec={"selector": labels, "ports": [{"port": 80}]})
    if index < STATEFUL_SERVICES:
        size = {"storage": "1Gi"}
        access: Record = {"accessModes": ["ReadWriteOnce"]}
        for instance in range(SERVICE_SIZES[index]):
            yield "api/v1/persistentvolumes", named(f"{namespace}-{name}-{instance}", spec={
                **access, "capacity": size, "hostPath": {"path": "/data"}})
        container["volumeMounts"] = [{"name": "data", "mountPath": "/data"}]
        spec["volumeClaimTemplates"] = [named("data", spec={**access, "resources": {"requests": size}})]
        yield f"apis/apps/{scope}/statefulsets", named(name, spec=spec | {"serviceName": name})
    else:
        yield f"apis/apps/{scope}/deployments", named(name, spec=spec)
    if index % 5 == 4:
        path = {"path": "/", "pathType": "Prefix", "backend": {"service": {"name": name, "port": {"number": 80}}}}
        yield f"apis/networking.k8s.io/{scope}/ingresses", named(name, spec={
            "rules": [{"host": f"{name}.{namespace}.example.org", "http": {"paths": [path]}}]})

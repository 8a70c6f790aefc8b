"""mypy must reject each marked line, because it reports a mark that is not needed."""
import pylibcluster as cluster


def misuse(run: cluster.Blocking, client: cluster.Client, blocking: cluster.SyncHttpClient) -> None:
    run(client.service_api.scale, "web", "five")  # type: ignore
    run(client.service_api.scale, "web", 5, idempotancy_key="a")  # type: ignore
    run(client.service_api.scale, "web", 5).nothing  # type: ignore[attr-defined]
    blocking.service_api.scale("web", "five")  # type: ignore[arg-type]
    blocking.service_api.wait(blocking.service_api.scale("web", 5)).nothing  # type: ignore[attr-defined]
    next(blocking.with_project("shop").task_api.logs("web")).nothing  # type: ignore[attr-defined]
    blocking.service_api.scale("web", 5, idempotancy_key="a")  # type: ignore[call-arg]
    blocking.job_api.list()[0].nothing  # type: ignore[attr-defined]


def use(run: cluster.Blocking) -> cluster.api.Deployment:
    client = run(cluster.Client.connect, run(cluster.Runtime, insecure=True), "127.0.0.1:7001")
    cluster.SyncClient(run, client).service_api.scale("web", 5)
    run(client.service_api.scale, "web", instances=5, idempotency_key="a")
    return run(client.service_api.scale, "web", 5, idempotency_key="a")

"""Three copies form a cluster and deploy on it. Idempotency keys apply each step once, so any copy may
be killed. Enter ends it. Run: python deploy.py 127.0.0.1:7001 127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003
All copies need the same CLUSTER_SECRET, such as one from `openssl rand -base64 32`."""
import asyncio
import sys

import pylibcluster as cluster

WEB = 'name = "web"\nkind = "service"\ninstances = 2\nshell = "exec sleep 600"\ndeployment.healthy_for = "1s"'
REPORT = 'name = "report"\nschedule = "0 2 * * *"\nshell = "echo report of $CLUSTER_JOB"'


async def main(own: str, copies: str) -> None:
    async with cluster.Runtime() as runtime, cluster.Node.open(
            runtime, f"deploy.{own}", listen=own, peers=copies, agent=cluster.AgentOptions()) as node:
        client, web = node.client(), cluster.JobSpec.parse(WEB)
        for version in "1", "2":
            web.stages[0].command.environment["VERSION"] = version
            deployment = await client.service_api.deploy(web, idempotency_key=f"web-{version}")
            print("leader:" if (await node.status()).is_leader else "follower:", "deploying version", deployment.version)
            await client.service_api.wait(deployment)
        scaled = await client.service_api.wait(await client.service_api.scale("web", 5, idempotency_key="scale"))
        print(scaled.service.ready, "instances ready")
        await client.schedule_api.set(cluster.JobSpec.parse(REPORT), idempotency_key="schedule")
        run = await client.schedule_api.run("report", idempotency_key="first run")
        async for event in client.task_api.logs(run.id, follow=True):
            print(event.data.decode(), end="")
        await asyncio.to_thread(input, "done\n")
        await node.stop_agent(kill_tasks=True)  # Without this, the tasks would continue.


asyncio.run(main(*sys.argv[1:]))

# The manual as a site with search: `mkdocs build` writes build/site, `mkdocs serve` previews it.
site_name: libcluster
site_dir: build/site
strict: true
use_directory_urls: false
theme:
  name: mkdocs
  highlightjs: false  # It would be loaded from another site.
plugins:
  - search
hooks:
  - tools/docs.d/source_links.py
  - tools/docs.d/api_reference.py
markdown_extensions:
  - toc:
      permalink: true

nav:
  - Overview: index.md
  - Getting started:
      - Installation: start/installation.md
      - Run an application: start/tutorial-laptop.md
      - Three machines: start/tutorial-machines.md
      - Embed a cluster: start/tutorial-embedding.md
      - Run your functions: start/tutorial-functions.md
      - Embedding: start/embedding.md
      - Coming from Compose: start/from-compose.md
      - Coming from Kubernetes: start/from-kubernetes.md
      - Coming from Nomad: start/from-nomad.md
      - Coming from Mesos: start/from-mesos.md
      - Known limitations: start/limitations.md
  - Concepts:
      - Core concepts: concepts/concepts.md
      - Jobs and scheduling: concepts/jobs.md
      - Agents and containers: concepts/agent.md
      - GPUs: concepts/gpus.md
      - Inside a container: concepts/containers.md
      - Confined tasks: concepts/confined-tasks.md
      - Replicated log: concepts/replicated-log.md
      - State machines: concepts/state-machines.md
      - Copying a state: concepts/copying-a-state.md
      - Proposals: concepts/proposals.md
      - Shards: concepts/shards.md
      - Key-value store: concepts/key-value-store.md
      - Copies of a program: concepts/copies.md
      - Sharding work: concepts/sharding-work.md
      - Calls between copies: concepts/calls.md
      - Functions and actors: concepts/functions.md
      - Functions in Python: library/functions-python.md
      - Functions in Go: library/functions-go.md
      - Allocator: concepts/allocator.md
      - Membership: concepts/membership.md
      - Priorities, labels and addresses: concepts/members.md
      - Clocks and addresses: operations/clocks-and-addresses.md
      - Backup and recovery of a log: concepts/recovery.md
  - Guides:
      - Applications:
          - Deploying applications: applications/applications.md
          - Mounts of applications: applications/mounts.md
          - Building images: applications/image-builds.md
          - Importing files: applications/import.md
          - Projects: applications/projects.md
          - Teams: applications/teams.md
          - Services: applications/services.md
          - Service discovery: applications/discovery.md
          - Ingress: applications/ingress.md
          - Batch jobs: applications/batch.md
          - Handlers and clean-up: applications/conditions.md
          - Following jobs: applications/following-jobs.md
          - Fix and continue: applications/fix-and-continue.md
          - Uploads and outputs: applications/uploads-and-outputs.md
          - Gangs: applications/gangs.md
          - Spark and Dask: applications/spark-and-dask.md
          - Snakemake and Parsl: applications/workflow-tools.md
          - Stateful services: applications/stateful-services.md
          - Snapshots and backups: applications/backups.md
          - CSI volumes: applications/csi-volumes.md
          - Databases and data systems: applications/databases.md
          - Troubleshooting: applications/troubleshooting.md
          - Events and diffs: applications/events.md
          - Usage history and log search: applications/usage-and-logs.md
          - Web UI: applications/ui.md
      - Operations:
          - Operating a cluster: operations/operating.md
          - Runbook: operations/runbook.md
          - Running under systemd: operations/systemd.md
          - Ansible and cloud-init: operations/provisioning.md
          - Security: operations/security.md
          - Workload identity: operations/workload-identity.md
          - Batch work beside services: operations/mixed-workloads.md
          - Quotas and priorities: operations/quotas-and-priorities.md
          - Classes on a machine: operations/classes.md
          - Default resources and disk limits: operations/resource-defaults.md
          - Task network: operations/task-network.md
          - Firewalls and NAT: operations/firewalls.md
          - Cluster size: operations/cluster-size.md
          - Shares of limits: operations/shares.md
          - Network partitions: operations/partitions.md
          - Node pools: operations/pools.md
          - Several clusters: operations/migration.md
      - Library:
          - The parts of a node: library/features.md
          - Client API: library/client.md
          - Pure Python and Go clients: library/http-clients.md
          - State machines in Python, Go and C: library/state-machine-bindings.md
          - Sharing the host's port: library/own-port.md
          - Replicating a large database: library/databases.md
          - Simulation testing: library/simulation.md
          - Custom executors: library/executors.md
          - Example programs: library/examples.md
  - Reference:
      - Command line: reference/cli.md
      - Job files: reference/jobfile.md
      - Client calls: reference/client-calls.md
      - HTTP API: reference/http-api.md
      - HTTP reference: reference/http-reference.md
      - Typed reasons: reference/reasons.md
      - C++ API: api/cpp.md
      - C API: api/c.md
      - Python API: api/python.md
      - Go API: api/go.md
      - Metrics: reference/metrics.md
      - Benchmarks: reference/benchmarks.md
      - Mesos API: reference/mesos.md
      - Marathon API: reference/marathon.md
      - Chronos API: reference/chronos.md
      - Docker, Swarm, ECS and DC/OS: reference/docker-ecs-dcos.md
      - Compatibility: reference/compatibility.md
      - Dependencies: dependencies.md
      - Glossary: reference/glossary.md
  - Internals:
      - Architecture: architecture.md
      - Extending the source: internals/extending.md
      - Testing: internals/testing.md
      - Making a release: internals/releasing.md
      - Protocols and formats: PROTOCOL.md
      - The journal: internals/journal.md
      - Design decisions: adr/README.md

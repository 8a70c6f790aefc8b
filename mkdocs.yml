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
      - Installation: packages.md
      - Run an application: tutorial-laptop.md
      - Three machines: tutorial-machines.md
      - Embed a cluster: tutorial-embedding.md
      - Embedding: embedding.md
      - Coming from Compose: from-compose.md
      - Coming from Kubernetes: from-kubernetes.md
      - Coming from Nomad: from-nomad.md
      - Coming from Mesos: from-mesos.md
      - Known limitations: limitations.md
  - Concepts:
      - Core concepts: concepts.md
      - Jobs and scheduling: jobs.md
      - Agents and containers: agent.md
      - GPUs: gpus.md
      - Inside a container: containers.md
      - Confined tasks: isolation.md
      - Replicated log: log.md
      - State machines: state-machines.md
      - Proposals: proposals.md
      - Shards: shards.md
      - Key-value store: registry.md
      - Sharding work: work.md
      - Allocator: allocator.md
      - Membership: members.md
      - Recovery: recovery.md
  - Guides:
      - Applications:
          - Deploying applications: applications.md
          - Mounts of applications: mounts.md
          - Building images: builds.md
          - Importing files: import.md
          - Projects: projects.md
          - Teams: teams.md
          - Services: services.md
          - Service discovery: discovery.md
          - Ingress: ingress.md
          - Batch jobs: batch.md
          - Uploads and outputs: files.md
          - Gangs: gangs.md
          - Spark and Dask: spark-and-dask.md
          - Stateful services: state.md
          - Snapshots and backups: backups.md
          - CSI volumes: storage.md
          - Databases and data systems: systems.md
          - Troubleshooting: troubleshooting.md
          - Events and diffs: events.md
          - Usage history and log search: usage-and-logs.md
          - Web UI: ui.md
      - Operations:
          - Operating a cluster: operating.md
          - Running under systemd: systemd.md
          - Ansible and cloud-init: provisioning.md
          - Security: security.md
          - Workload identity: identity.md
          - Batch work beside services: mixed-workloads.md
          - Quotas and priorities: sharing.md
          - Classes on a machine: classes.md
          - Default resources and disk limits: quotas.md
          - Task network: network.md
          - Firewalls and NAT: connectivity.md
          - Cluster size: scale.md
          - Network partitions: partitions.md
          - Node pools: pools.md
          - Several clusters: migration.md
      - Library:
          - Client API: client.md
          - Pure Python and Go clients: http-clients.md
          - State machines in Python, Go and C: state-bindings.md
          - Simulation testing: testing.md
          - Custom executors: executors.md
          - Example programs: examples.md
  - Reference:
      - Command line: cli.md
      - Job files: jobfile.md
      - HTTP API: http-api.md
      - HTTP reference: http-reference.md
      - C++ API: api/cpp.md
      - C API: api/c.md
      - Python API: api/python.md
      - Go API: api/go.md
      - Metrics: metrics.md
      - Benchmarks: benchmarks.md
      - Mesos API: mesos.md
      - Marathon API: marathon.md
      - Chronos API: chronos.md
      - Docker, Swarm, ECS and DC/OS: platforms.md
      - Compatibility: compatibility.md
      - Dependencies: dependencies.md
      - Glossary: glossary.md
  - Internals:
      - Architecture: architecture.md
      - Extending the source: extending.md
      - Making a release: releasing.md
      - Protocols and formats: PROTOCOL.md
      - Journal format: journal.md
      - Design decisions: adr/README.md

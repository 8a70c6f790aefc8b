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
      - Replicated log: log.md
      - Key-value store: registry.md
      - Sharding work: work.md
      - Allocator: allocator.md
      - Membership: members.md
  - Guides:
      - Client API: client.md
      - Services: services.md
      - Projects: projects.md
      - Several clusters: migration.md
      - Service discovery: discovery.md
      - Task network: network.md
      - Ingress: ingress.md
      - Batch jobs: batch.md
      - Stateful services: state.md
      - Snapshots and backups: backups.md
      - CSI volumes: storage.md
      - Databases and data systems: systems.md
      - Deploying applications: applications.md
      - Importing files: import.md
      - Operating a cluster: operating.md
      - Troubleshooting: troubleshooting.md
      - Events and diffs: events.md
      - Partitions and cloned agents: partitions.md
      - Running under systemd: systemd.md
      - Ansible and cloud-init: provisioning.md
      - Node pools: pools.md
      - Firewalls and NAT: connectivity.md
      - Security: security.md
      - Gangs: gangs.md
      - Files of jobs: files.md
      - Mounts of applications: mounts.md
      - Building images: builds.md
      - Quotas and priorities: sharing.md
      - Web UI: ui.md
      - Simulation testing: testing.md
      - Custom executors: executors.md
      - Example programs: examples.md
  - Reference:
      - Command line: cli.md
      - Job files: jobfile.md
      - HTTP API: http-api.md
      - HTTP reference: http-reference.md
      - Usage history and log search: usage-and-logs.md
      - Metrics: metrics.md
      - Benchmarks: benchmarks.md
      - Mesos API: mesos.md
      - Marathon API: marathon.md
      - Chronos API: chronos.md
      - Docker, Swarm, ECS and DC/OS: platforms.md
      - Dependencies: dependencies.md
      - Glossary: glossary.md
  - Internals:
      - Architecture: architecture.md
      - Extending the source: extending.md
      - Consensus protocol: PROTOCOL.md
      - Journal format: journal.md
      - Design decisions: adr/README.md

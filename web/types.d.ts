// The types of the pages: what the API returns (docs/applications/ui.md), and what modules give each other.
// Only the type checker reads this file.

// `h` makes descriptions. The types after it may stand inside of an element too.
interface Description {
  tag: string;
  props: Props;
  children: Content[];
}
type Props = Record<string, any>;
type Content = Description | string | number | null | undefined | false | Content[];

// A view gives this to its page. `changed` is called when only the query of the URL changed.
interface View {
  title: () => string;
  render: () => Content;
  changed?: () => void;
}

interface Session {
  principal: string;
  groups: string[];
  is_enforced: boolean;
  logins: string[];
  rights: string[];
  cluster: string;
  version: string;
  master: string;
  sees_all: boolean; // The right "view" is for the whole cluster.
  other_masters: string[]; // Their origins.
}

interface List<Row> {
  total: number;
  matched: number;
  position: number;
  rows: Row[];
}

interface Amount {
  name: string;
  total: number;
  used: number; // Reserved.
  measured?: number;
  reclaimable?: number;
  reclaimed?: number;
}

interface Overview {
  agents: { total: number; connected: number; draining: number; lost: number };
  frameworks: { total: number; connected: number };
  jobs: Record<string, number>;
  tasks: Record<string, number>;
  resources: Amount[];
  masters: { id: number; endpoint: string; reachable: boolean; leads: boolean }[];
  problems: { kind: string; id: string; name?: string; message: string; blocks?: boolean }[];
  problems_total?: number;
  services?: { total: number; broken: number; troubled: number; deploying: number };
  worst_services?: ServiceRow[];
}

interface AgentRow {
  id: string;
  hostname: string;
  endpoint: string;
  state: string;
  service: string;
  maintenance_begins: string;
  maintenance_ends: string;
  tasks: number;
  cpus_used: number;
  cpus: number;
  mem_used: number;
  mem: number;
  cpus_measured: number;
  cpus_reclaimable: number;
  cpus_reclaimed: number;
  mem_measured: number;
  mem_reclaimable: number;
  mem_reclaimed: number;
  resources: string;
  since: string;
  isolation: string;
  version: string;
  attributes: Record<string, string>;
  problem: string;
}
interface Agent extends AgentRow {
  problems?: { kind: string; message: string; blocks_launches: boolean }[];
  features?: { feature: string; supported: boolean; why: string }[];
  used?: string;
  rights?: string[];
}

interface FrameworkRow {
  id: string;
  name: string;
  role: string;
  state: string;
  tasks: number;
  resources: string;
  since: string;
}
interface Framework extends FrameworkRow {
  failover_timeout?: string;
  rights?: string[];
}

interface TaskRow {
  id: string;
  framework: string;
  name: string;
  state: string;
  exit: number | null;
  job: string | null;
  stage: number | null;
  index: number | null;
  attempt: number | null;
  input?: string | null; // Only tasks of arrays have one.
  agent: string;
  hostname: string;
  agent_endpoint: string;
  resources: string;
  launched: string | null;
  updated: string | null;
  reason: string;
  why: string;
  healthy: boolean | null;
  ready: boolean | null;
  role?: string;
  class?: string | null;
  priority?: number;
}
interface Task extends TaskRow {
  memory_peak_bytes?: number;
  cpu_seconds?: number;
  steps?: { state: string; at: string }[];
  spans?: { name: string; begins: string; ends: string }[];
  spec?: Spec | null;
  result?: string;
  containers?: string[];
  rights?: string[];
}
interface Spec {
  argv?: string[];
  shell?: string;
  environment?: Record<string, string>;
  labels?: Record<string, string>;
  kill_grace?: string;
  settings?: Record<string, unknown>;
}

interface JobRow {
  id: string;
  name: string;
  kind: string;
  role?: string;
  class?: string | null;
  priority?: number;
  state: string;
  tasks: number;
  waiting: number;
  launched: number;
  succeeded: number;
  failed: number;
  launches: number;
  failures: number;
  losses: number;
  submitted: string;
  ended: string | null;
  message: string;
  held?: boolean | null;
  service?: string;
  version?: number;
}
interface Stage {
  name: string;
  after?: string[];
  instances?: number;
  resources?: string;
  command?: string;
  argv?: string[];
  shell?: string;
  environment?: Record<string, string>;
  kill_grace?: string;
  settings?: { run_if?: Record<string, string>; running_max?: number; [name: string]: unknown };
  waiting: number;
  launched: number;
  succeeded: number;
  failed: number;
  when?: string;
  outcome?: string; // "open", "succeeded", "failed" or "skipped".
  cause?: string | null; // Set if it was ended from outside, such as by a "stop".
  began_at?: string; // Empty: it is not known, like the end.
  ended_at?: string;
  result?: string; // Its only task wrote it.
}
interface Job extends JobRow {
  stages?: Stage[];
  waits_for?: string[];
  settings?: { deadline?: string; job_time_max?: string };
  rights?: string[];
}

interface ScheduleRow {
  name: string;
  schedule: string;
  time_zone: string;
  last_run: string | null;
  last_state: string | null;
  next: string | null;
  message: string;
  missed: string;
  overlap: string;
  paused: boolean;
  waiting: number;
  coming: string[];
  skipped: number;
  succeeded_at: string | null;
  active_run: string;
  problem: string;
}

interface VersionCount {
  version: number;
  wanted: number;
  running: number;
  ready: number;
}
interface ServiceRow {
  problem?: string; // It is in a crash loop.
  restarts?: number;
  name: string;
  version: number;
  instances: number;
  running: number;
  ready: number;
  deployment: string | null;
  since: string | null;
  message: string;
  next: number | null;
  counts: VersionCount[];
  exposed: string[];
  depends_on: string[];
}
interface Instance {
  task: string;
  hostname: string;
  address: string;
  ports: { name: string; port: number; protocol: string; service_port: number }[];
  ready: boolean;
  index?: number;
  allow_from?: string[];
}
interface Traffic {
  agents: number;
  answered: number;
  services: { name: string; connections: number; errors: number; allow_from: string[] }[];
}
interface ServiceSettings {
  deployment?: Record<string, unknown>;
  scaling?: { min?: number; max?: number; rules?: { name?: string; metric?: string }[] };
  depends_on?: string[];
  moves_max?: number;
  volume_lost?: string;
  volume_moves?: boolean;
  parallel_start?: boolean;
  pin_images?: boolean;
}
interface ServiceVersion {
  version: number;
  job: string;
  deployed: string | null;
  by: string;
  outcome: string;
  images?: Record<string, string>;
  settings: ServiceSettings;
}
interface Service {
  revision?: number;
  problem?: string;
  restarts?: number;
  name: string;
  role?: string;
  class?: string | null;
  priority?: number;
  version: number;
  instances: number;
  is_stopping: boolean;
  is_newer: boolean;
  counts: VersionCount[];
  exposed: string[];
  deployment: {
    from: number;
    to: number;
    state: string;
    has_ended: boolean;
    waits_for: string;
    batch: number;
    batches: number;
    started: string | null;
    since: string | null;
    ended: string | null;
    message: string;
  } | null;
  versions: ServiceVersion[];
  decisions: { at: string; from: number; to: number; why: string }[];
}

interface GrantRow {
  id: string;
  principal: string;
  rights: string;
  role: string;
  job: string;
  users: string;
  set: string;
  set_by: string;
}
interface TokenRow {
  id: string;
  principal: string;
  groups: string;
  expires: string;
  made: string;
  made_by: string;
  description: string;
}

interface RoleRow {
  name: string;
  weight: number;
  frameworks: number;
  tasks: number;
  guarantee: string;
  limit: string;
  used: string;
  share: number | null;
}

interface ReservationRow {
  name: string;
  role: string;
  state: string;
  from: string;
  until: string | null;
  agents: string[];
  message: string;
}

interface AuditRow {
  at: string;
  position: number;
  who: string;
  what: string;
  from?: string;
  refused?: string | null;
}

interface Usage {
  at: string;
  cpus: number;
  cpu_seconds: number;
  throttled_seconds: number;
  memory_bytes: number;
  memory_limit_bytes: number;
  processes: number;
  threads: number;
  read_bytes: number;
  written_bytes: number;
}

interface FileEntry {
  name: string;
  type: string;
  size: number;
  modified: string;
}

interface Output {
  data: string;
  offset: number;
  end: number;
  ended: boolean;
}

interface Changes {
  cursor: string;
  position: number;
  is_reset: boolean;
  is_partial: boolean;
  rows: { table: string; key: string; row: unknown; at?: string }[];
}

interface MetricSeries {
  name: string;
  help: string;
  kind: string;
  values: (number | null)[];
}
interface MetricHistory {
  begins: string;
  interval: number;
  series: MetricSeries[];
}

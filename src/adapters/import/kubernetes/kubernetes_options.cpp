// The security contexts, namespaces and host names of a pod.
#include "adapters/container/option_findings.hpp"
#include "adapters/import/kubernetes/kubernetes_pod.hpp"

namespace cluster::importing::kubernetes {

template <const FieldTable& table>
void PodOptions::read_identity(FieldReader<table>& context, Identity& identity) {
  identity.user = context.text("runAsUser", identity.user);
  identity.group = context.text("runAsGroup", identity.group);
  identity.forbids_root = context.truth("runAsNonRoot", identity.forbids_root);
  const auto read_profile = [&](const char* name, FieldReader<seccomp_fields>&& profile) {
    const std::string type = profile.text("type");
    if (!type.empty()) identity.profiles[name] = type;
    if (type == "RuntimeDefault") identity.profiles.erase(name);
  };
  read_profile("seccomp", FieldReader<seccomp_fields>(context, "seccompProfile"));
  read_profile("apparmor", FieldReader<seccomp_fields>(context, "appArmorProfile"));
}

PodOptions::PodOptions(FieldReader<pod_fields>& in, PodContext& pod) : in_(in), pod_(pod) {
  container::ContainerOptions& options = main_.options;
  FieldReader<pod_security_fields> context(in, "securityContext");
  read_identity(context, defaults_);
  accept_default(context, "supplementalGroupsPolicy", "Merge");
  accept_default(context, "fsGroupChangePolicy", "OnRootMismatch");
  pod.stage.settings.volume_group = context.text("fsGroup");
  options.groups = context.texts("supplementalGroups");
  context.each("sysctls", [&](const Json& item, const std::string& at) {
    FieldReader<named_value_fields> one(item, at, pod.findings);
    options.sysctls[one.text("name")] = one.text("value");
  });
  if (in.truth("hostPID", false)) options.pid_mode = "host";
  if (in.truth("hostIPC", false)) options.ipc_mode = "host";
  options.runtime = in.text("runtimeClassName");
  if (options.runtime == "nvidia") options.runtime.clear();  // A pod gets GPUs by its resources.
  read_host_name();
  read_name_resolution();
}

void PodOptions::read_host_name() {
  constexpr std::size_t host_name_size_max = 63;
  TaskSettings& settings = pod_.stage.settings;
  const std::string& kind = pod_.workload.object->kind;
  settings.hostname = in_.text("hostname");
  if (pod_.workload.is_on_host || (!settings.hostname.empty() && !pod_.is_indexed)) return;
  settings.hostname = pod_.workload.job_name.substr(0, host_name_size_max);
  if (kind != "Pod")
    settings.hostname_suffix = pod_.is_indexed ? HostnameSuffix::index : HostnameSuffix::task;
  if (!pod_.subdomain.empty())
    settings.domainname = pod_.subdomain + "." + pod_.space() + ".svc.cluster.local";
}

void PodOptions::read_name_resolution() {
  container::ContainerOptions& options = main_.options;
  in_.each("hostAliases", [&](const Json& item, const std::string& at) {
    FieldReader<host_alias_fields> alias(item, at, pod_.findings);
    const std::string address = alias.text("ip");
    for (const std::string& name : alias.texts("hostnames"))
      options.extra_hosts.push_back({name, address});
  });
  FieldReader<dns_config_fields> dns(in_, "dnsConfig");
  options.dns = dns.texts("nameservers");
  dns.each("options", [&](const Json& item, const std::string& at) {
    FieldReader<named_value_fields> one(item, at, pod_.findings);
    const std::string value = one.text("value");
    options.dns_options.push_back(one.text("name") + (value.empty() ? "" : ":" + value));
  });
  if (pod_.workload.is_on_host) return;
  options.dns_search = dns.texts("searches");
  if (pod_.objects.has_namespaces())
    options.dns_search.insert(options.dns_search.begin(), pod_.space() + ".svc.cluster.local");
}

std::string PodOptions::read(FieldReader<container_fields>& in, bool is_main) {
  OfContainer& own = is_main ? main_ : others_.emplace_back();
  own.place = in.place().substr(in_.place().size() + 1);
  container::ContainerOptions& options = own.options;
  options.tty = is_main && in.truth("tty", false);
  options.stdin_open = is_main && in.truth("stdin", false);
  FieldReader<container_security_fields> context(in, "securityContext");
  accept_default(context, "procMount", "Default");
  Identity identity = defaults_;
  read_identity(context, identity);
  for (const auto& [name, type] : identity.profiles)
    options.security_options.push_back(name + "=" + type);
  if (!context.truth("allowPrivilegeEscalation", true))
    options.security_options.emplace_back("no-new-privileges");
  options.read_only = context.truth("readOnlyRootFilesystem", false);
  options.privileged = context.truth("privileged", false);
  FieldReader<capabilities_fields> lists(context, "capabilities");
  options.cap_add = lists.texts("add");
  options.cap_drop = lists.texts("drop");
  if (identity.forbids_root && identity.user == "0")
    context.fatal("runAsUser", "is 0, which runAsNonRoot forbids; change one of them");
  if (identity.forbids_root && identity.user.empty())
    context.refuse("runAsNonRoot", "is not checked against the image's user; add runAsUser");
  if (identity.group.empty()) return identity.user;
  if (!identity.user.empty()) return identity.user + ":" + identity.group;
  context.refuse("runAsGroup", "is only converted together with runAsUser; add that");
  return {};
}

void PodOptions::apply() {
  TaskSettings& settings = pod_.stage.settings;
  report(container::apply_options(main_.options, settings, pod_.stage.command.environment), main_);
  for (std::size_t i = 0; i < others_.size(); ++i)
    report(container::apply_options(others_[i].options, settings, settings.containers[i]),
           others_[i]);
  if (!in_.truth("hostUsers", true)) settings.host_users = false;
}

void PodOptions::report(const container::Losses& losses, const OfContainer& own) {
  using container::Option;
  const std::string context = own.place + "/securityContext";
  container::report_losses(losses, container::LossAudience::importer, in_,
                           {{Option::privileged, context + "/privileged"},
                            {Option::cap_add, context + "/capabilities/add"},
                            {Option::cap_drop, context + "/capabilities/drop"},
                            {Option::security_options, context},
                            {Option::sysctls, "securityContext/sysctls"},
                            {Option::extra_hosts, "hostAliases"},
                            {Option::pid_mode, "hostPID"},
                            {Option::ipc_mode, "hostIPC"},
                            {Option::runtime, "runtimeClassName"}});
}

}  // namespace cluster::importing::kubernetes

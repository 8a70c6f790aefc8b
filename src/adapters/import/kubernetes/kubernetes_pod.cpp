// The template of a pod.
#include "adapters/import/kubernetes/kubernetes_pod.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <limits>
#include <utility>

#include "adapters/import/formats.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/usual_resources.hpp"
#include "base/text/json_text.hpp"

namespace cluster::importing::kubernetes {
namespace {

constexpr std::uint32_t seconds_most = 1'000'000'000;

// Probes may name ports of any container.
void collect_port_names(const Json& spec, PodContext& pod) {
  for (const char* list : {"initContainers", "containers"}) {
    if (!spec.is_object() || !spec.contains(list) || !spec[list].is_array()) continue;
    for (const Json& container : spec[list]) {
      if (!container.is_object() || !container.contains("ports")) continue;
      Findings reported_later;
      ObjectReader(container, "", reported_later)
          .each("ports", [&](const Json& item, const std::string& at) {
            ObjectReader port(item, at, reported_later);
            const std::uint32_t number =
                port.whole("containerPort", 0, std::numeric_limits<std::uint16_t>::max());
            pod.port_names.emplace(port.text("name"), static_cast<std::uint16_t>(number));
          });
    }
  }
}

class PodReader {
 public:
  explicit PodReader(PodContext& pod)
      : pod_(pod), stage_(pod.stage), settings_(pod.stage.settings) {}

  void read_spec(const Json& object, const std::string& place) {
    constexpr std::uint32_t usual_grace = 30;
    FieldReader<pod_fields> in(object, place, pod_.findings);
    const std::uint32_t grace =
        in.whole("terminationGracePeriodSeconds", usual_grace, seconds_most);
    stage_.kill_grace = std::min<Duration>(std::chrono::seconds(grace), rules::kill_grace_max);
    pod_.workload.is_on_host = in.truth("hostNetwork", false);
    settings_.time_max = in.seconds("activeDeadlineSeconds", 0);
    in.take("restartPolicy");  // `restart_policy_of` has read it.
    collect_port_names(object, pod_);
    read_volumes(in, pod_);
    read_placement(in, pod_);
    read_network(in);
    read_security(in);
    // The containers that start first stand first in the list.
    in.each("initContainers", [&](const Json& item, const std::string& at) {
      read_container(item, at, ContainerKind::init);
    });
    std::size_t count = 0;
    in.each("containers", [&](const Json& item, const std::string& at) {
      if (count++ == 0) return read_main(item, at);
      read_container(item, at, ContainerKind::sidecar);
    });
    if (count == 0) in.refuse("containers", "is missing");
    set_resources(in.place_of("containers"));
    stay_with_volumes(stage_);
  }

 private:
  void read_network(FieldReader<pod_fields>& in) {
    settings_.hostname = in.text("hostname");
    in.each("hostAliases", [&](const Json& item, const std::string& at) {
      FieldReader<host_alias_fields> alias(item, at, pod_.findings);
      const std::string address = alias.text("ip");
      for (const std::string& name : alias.texts("hostnames")) {
        settings_.network.hosts[name] = address;
      }
    });
    if (in.truth("enableServiceLinks", true)) pod_.links = pod_.objects.service_links(pod_.space());
    FieldReader<dns_config_fields> dns(in, "dnsConfig");
    settings_.network.dns = dns.texts("nameservers");
    if (pod_.workload.is_on_host) return;
    std::vector<std::string>& search = settings_.network.search;
    search = dns.texts("searches");
    if (pod_.objects.has_namespaces())
      search.insert(search.begin(), pod_.space() + ".svc.cluster.local");
  }

  template <const FieldTable& table>
  static std::string read_user(FieldReader<table>& context) {
    const std::string user = context.text("runAsUser");
    const std::string group = context.text("runAsGroup");
    return user.empty() || group.empty() ? user : user + ":" + group;
  }

  template <const FieldTable& table>
  void read_seccomp(FieldReader<table>& context) {
    FieldReader<seccomp_fields> profile(context, "seccompProfile");
    if (profile.text("type") == "Unconfined") settings_.seccomp = "none";
  }

  void read_security(FieldReader<pod_fields>& in) {
    FieldReader<pod_security_fields> context(in, "securityContext");
    settings_.user = read_user(context);
    read_seccomp(context);
  }

  Amounts read_amounts(FieldReader<container_fields>& in) {
    FieldReader<resources_fields> resources(in, "resources");
    Amounts amounts;
    const auto read = [&](const Json* values, const std::string& place, auto& to) {
      if (values == nullptr) return;
      if (!values->is_object()) return pod_.findings.push_back({place, "is an object"});
      for (auto field = values->begin(); field != values->end(); ++field) {
        const auto amount = read_quantity(*field);
        const std::string& name = field.key();
        const bool is_known = name == "cpu" || name == "memory" || name == "ephemeral-storage" ||
                              name.ends_with("/gpu");
        if (!amount || !is_known) {
          pod_.findings.push_back(
              {pointer(place, name), amount ? "is not supported" : amount.error().context});
        } else {
          to[name] = *amount;
        }
      }
    };
    read(resources.take("requests"), resources.place_of("requests"), amounts.requests);
    read(resources.take("limits"), resources.place_of("limits"), amounts.limits);
    return amounts;
  }

  // Adds up what the containers ask for that run at the same time.
  void add(const Amounts& amounts, const std::string& place) {
    constexpr double mebibyte = 1 << 20;
    const auto amount_of = [](const auto& list, const char* name) {
      const auto found = list.find(name);
      return found == list.end() ? 0.0 : found->second;
    };
    const double cpu = amount_of(amounts.requests, "cpu");
    cpus_ += cpu > 0 ? cpu : amount_of(amounts.limits, "cpu");
    if (amount_of(amounts.limits, "cpu") <= 0) settings_.cpu_burst = true;
    const double limit = amount_of(amounts.limits, "memory");
    const double request = amount_of(amounts.requests, "memory");
    memory_ += limit / mebibyte;
    if (limit == 0 && request > 0) {
      // A task's `mem` is also its limit, and programs often use more than they request.
      is_memory_unlimited_ = true;
      pod_.findings.push_back(
          {place + "/resources/requests/memory",
           "is only a request, so mem is 0: nothing is reserved or limited; set limits.memory",
           false});
    }
    if (limit == 0 && request == 0) lacks_memory_ = true;
    disk_ += std::max(amount_of(amounts.limits, "ephemeral-storage"),
                      amount_of(amounts.requests, "ephemeral-storage")) /
             mebibyte;
    for (const auto& [name, value] : amounts.limits) {
      if (name.ends_with("/gpu")) gpus_ += value;
    }
  }

  void set_resources(const std::string& place) {
    const Resources usual = usual_resources();
    const auto set = [&](const char* name, double value) {
      // An amount that is too small to be counted must not vanish.
      const Scalar amount = value > 0 ? std::max(Scalar::from_double(value), Scalar::thousandths(1))
                                      : usual.scalar(name);
      stage_.resources.set(name, amount);
    };
    set("cpus", cpus_);
    const bool has_limit = memory_ > 0 && !is_memory_unlimited_;
    if (has_limit) set("mem", memory_ + (lacks_memory_ ? usual.mem().to_double() : 0));
    set("disk", disk_);
    set("gpus", gpus_);
    if (!lacks_memory_) return;
    pod_.findings.push_back(
        {place,
         "has a container without a limit of its memory, " +
             (has_limit ? "for which " + usual.mem().to_string() +
                              " MiB were added to mem, the limit of the task"
                        : std::string("so mem is 0: the task may use up that of its "
                                      "machine")) +
             "; set mem to what it needs",
         has_limit});
  }

  void read_ports(FieldReader<container_fields>& in) {
    constexpr std::uint32_t most = std::numeric_limits<std::uint16_t>::max();
    in.each("ports", [&](const Json& item, const std::string& at) {
      FieldReader<container_port_fields> port(item, at, pod_.findings);
      const auto inside = static_cast<std::uint16_t>(port.whole("containerPort", 0, most));
      const std::string protocol = port.text("protocol", "TCP");
      const std::uint32_t outside = port.whole("hostPort", 0, most);
      const std::string address = port.text("hostIP");
      const std::string name = port.text("name");
      if (protocol == "SCTP") return port.refuse("protocol", "is tcp or udp");
      if (inside == 0) return port.refuse("containerPort", "is missing");
      pod_.workload.ports.push_back(
          {.name = name, .port = inside, .protocol = protocol == "UDP" ? "udp" : "tcp"});
      if (outside == 0 || pod_.workload.is_on_host) return;
      if (pod_.workload.job.job.kind != JobKind::service)
        return port.refuse("hostPort", "is published only for services");
      settings_.network.publish.push_back({.address = address == "0.0.0.0" ? "" : address,
                                           .port = static_cast<std::uint16_t>(outside),
                                           .target = inside,
                                           .protocol = pod_.workload.ports.back().protocol});
    });
  }

  void read_container_security(FieldReader<container_fields>& in, std::string& user, bool is_main) {
    FieldReader<container_security_fields> context(in, "securityContext");
    if (context.is_missing()) return;
    if (std::string own = read_user(context); !own.empty()) user = std::move(own);
    if (!is_main) return;
    settings_.read_only = context.truth("readOnlyRootFilesystem", false);
    settings_.new_privileges = context.truth("allowPrivilegeEscalation", false);
    if (context.truth("privileged", false)) {
      settings_.add_capabilities = {"ALL"};
      settings_.seccomp = "none";
    }
    read_seccomp(context);
    FieldReader<capabilities_fields> lists(context, "capabilities");
    for (const std::string& one : lists.texts("add")) {
      add_once(settings_.add_capabilities, capability_name(one));
    }
    for (const std::string& one : lists.texts("drop")) {
      add_once(settings_.drop_capabilities, capability_name(one));
    }
  }

  void read_main(const Json& object, const std::string& place) {
    FieldReader<container_fields> in(object, place, pod_.findings);
    in.take("name");
    in.take("restartPolicy");
    const Amounts amounts = read_amounts(in);
    add(amounts, place);
    settings_.image = image_name(in.text("image"), in.place_of("image"), pod_.findings);
    read_ports(in);
    Variables variables = read_variables(in, amounts, pod_);
    bool replaces_entrypoint = false;
    stage_.command.argv = read_command(in, variables, replaces_entrypoint, pod_);
    stage_.command.environment = std::move(variables.values);
    stage_.command.environment.merge(variables.links);
    settings_.image_entrypoint = !replaces_entrypoint || settings_.image.empty();
    settings_.directory = in.text("workingDir");
    read_mounts(in, pod_);
    settings_.checks = read_probes(in, pod_);
    read_container_security(in, settings_.user, true);
    read_lifecycle(in, pod_, true);
  }

  void read_container(const Json& object, const std::string& place, ContainerKind kind) {
    FieldReader<container_fields> in(object, place, pod_.findings);
    TaskContainer container{.name = in.text("name"), .kind = kind};
    container.image = image_name(in.text("image"), in.place_of("image"), pod_.findings);
    if (in.text("restartPolicy") == "Always") container.kind = ContainerKind::sidecar;
    const Amounts amounts = read_amounts(in);
    if (container.kind == ContainerKind::sidecar) add(amounts, place);
    read_ports(in);
    Variables variables = read_variables(in, amounts, pod_);
    bool replaces_entrypoint = false;
    container.command = read_command(in, variables, replaces_entrypoint, pod_);
    container.environment = std::move(variables.values);
    container.image_entrypoint = !replaces_entrypoint;
    container.directory = in.text("workingDir");
    read_mounts(in, pod_);
    if (container.kind == ContainerKind::sidecar) container.checks = read_probes(in, pod_);
    read_container_security(in, container.user, false);
    read_lifecycle(in, pod_, false);
    settings_.containers.push_back(std::move(container));
  }

  PodContext& pod_;
  StageSpec& stage_;
  TaskSettings& settings_;
  double cpus_ = 0;
  double memory_ = 0;
  double disk_ = 0;
  double gpus_ = 0;
  bool lacks_memory_ = false;
  bool is_memory_unlimited_ = false;
};

}  // namespace

Result<double> read_quantity(const Json& value) {
  const std::string text = value.is_string()   ? value.get<std::string>()
                           : value.is_number() ? printed(value)
                                               : "";
  double number = 0;
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), number);
  const std::string_view unit(end, static_cast<std::size_t>(text.data() + text.size() - end));
  constexpr double kibi = 1024;
  constexpr std::array<std::pair<std::string_view, double>, 15> units = {
      {{"", 1},
       {"n", 1e-9},
       {"u", 1e-6},
       {"m", 1e-3},
       {"k", 1e3},
       {"M", 1e6},
       {"G", 1e9},
       {"T", 1e12},
       {"P", 1e15},
       {"Ki", kibi},
       {"Mi", kibi * kibi},
       {"Gi", kibi * kibi * kibi},
       {"Ti", kibi * kibi * kibi * kibi},
       {"Pi", kibi * kibi * kibi * kibi * kibi},
       {"E", 1e18}}};
  const auto known = std::ranges::find(units, unit, &std::pair<std::string_view, double>::first);
  if (failure == std::errc{} && known != units.end() && number >= 0) return number * known->second;
  return Error{Errc::invalid_argument, "is a quantity such as 500m or 128Mi"};
}

void read_pod_template(const Json& object, const std::string& place, PodContext& pod) {
  const Json* spec = nullptr;
  FieldReader<pod_template_fields> in(object, place, pod.findings);
  FieldReader<metadata_fields> its_metadata(in, "metadata");
  for (const char* field : {"labels", "name", "namespace"}) {
    its_metadata.ObjectReader::take(field);  // The labels were read with the objects.
  }
  spec = in.take("spec");
  if (spec == nullptr) return in.refuse("spec", "is missing");
  PodReader(pod).read_spec(*spec, in.place_of("spec"));
}

}  // namespace cluster::importing::kubernetes

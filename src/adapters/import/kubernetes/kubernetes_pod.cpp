// The template of a pod.
#include "adapters/import/kubernetes/kubernetes_pod.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <limits>
#include <utility>

#include "adapters/import/formats.hpp"
#include "base/task/container_selection.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_memory.hpp"
#include "base/task/usual_resources.hpp"
#include "base/text/json_text.hpp"
#include "base/text/parse.hpp"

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
    accept_default(in, "dnsPolicy", "ClusterFirst");
    accept_default(in, "schedulerName", "default-scheduler");
    accept_default(in, "os", {{"name", "linux"}});
    accept_default(in, "priority", 0);
    accept_default(in, "serviceAccount", "default");
    accept_default(in, "serviceAccountName", "default");
    accept_default(in, "automountServiceAccountToken", false);
    collect_port_names(object, pod_);
    read_volumes(in, pod_);
    read_placement(in, pod_);
    if (!pod_.workload.is_on_host) settings_.network.mode = NetworkMode::cluster;
    if (in.truth("enableServiceLinks", true)) pod_.links = pod_.objects.service_links(pod_.space());
    PodOptions options(in, pod_);
    // The containers that start first stand first in the list.
    in.each("initContainers", [&](const Json& item, const std::string& at) {
      read_container(item, at, ContainerKind::init, options);
    });
    std::size_t count = 0;
    in.each("containers", [&](const Json& item, const std::string& at) {
      if (count++ == 0) return read_main(item, at, options);
      read_container(item, at, ContainerKind::sidecar, options);
    });
    if (count == 0) in.refuse("containers", "is missing");
    set_resources(in.place_of("containers"));
    set_cpu_limit(in);
    simplify_selections(settings_);
    options.apply();
    stay_with_volumes(stage_);
  }

 private:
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
              {pointer(place, name), amount ? not_supported : amount.error().context});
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
  void add(const Amounts& amounts) {
    constexpr double mebibyte = 1 << 20;
    const auto amount_of = [](const auto& list, const char* name) {
      const auto found = list.find(name);
      return found == list.end() ? 0.0 : found->second;
    };
    const double cpu = amount_of(amounts.requests, "cpu");
    cpus_ += cpu > 0 ? cpu : amount_of(amounts.limits, "cpu");
    cpu_limit_ += amount_of(amounts.limits, "cpu");
    if (amount_of(amounts.limits, "cpu") <= 0) lacks_cpu_limit_ = true;
    const double limit = amount_of(amounts.limits, "memory");
    const double request = amount_of(amounts.requests, "memory");
    memory_ += limit / mebibyte;
    memory_request_ += (request > 0 ? request : limit) / mebibyte;
    if (limit == 0 && request > 0) is_memory_unlimited_ = true;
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
    if (cpus_ <= 0 && cpu_limit_ <= 0) stage_.assumed_resources.set("cpus", usual.cpus());
    const bool has_limit = memory_ > 0 && !is_memory_unlimited_;
    const double added = has_limit && lacks_memory_ ? usual.mem().to_double() : 0;
    set_memory(stage_, memory_request_ + added, has_limit ? memory_ + added : 0);
    set("disk", disk_);
    set("gpus", gpus_);
    if (!lacks_memory_ || is_memory_unlimited_) return;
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

  void set_cpu_limit(FieldReader<pod_fields>& in) {
    settings_.cpu_burst = true;
    if (cpu_limit_ <= 0) return;
    if (lacks_cpu_limit_) {
      return in.refuse("containers",
                       "share one CPU limit, which is not enforced, because one of them has none; "
                       "set limits.cpu for each");
    }
    constexpr double least_limit = 0.01;  // The kernel has no smaller quota.
    settings_.cpus_max =
        Scalar::from_double(std::max({cpu_limit_, cpus_, least_limit})).to_double();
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

  void read_main(const Json& object, const std::string& place, PodOptions& options) {
    FieldReader<container_fields> in(object, place, pod_.findings);
    in.take("name");
    pod_.container = main_container;
    in.take("restartPolicy");
    const Amounts amounts = read_amounts(in);
    add(amounts);
    accept_default(in, "imagePullPolicy", "Always");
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
    settings_.user = options.read(in, true);
    read_lifecycle(in, pod_, true);
  }

  void read_container(const Json& object, const std::string& place, ContainerKind kind,
                      PodOptions& options) {
    FieldReader<container_fields> in(object, place, pod_.findings);
    TaskContainer container{.name = in.text("name"), .kind = kind};
    pod_.container = container.name;
    accept_default(in, "imagePullPolicy", "Always");
    container.image = image_name(in.text("image"), in.place_of("image"), pod_.findings);
    if (in.text("restartPolicy") == "Always") container.kind = ContainerKind::sidecar;
    const Amounts amounts = read_amounts(in);
    if (container.kind == ContainerKind::sidecar) add(amounts);
    read_ports(in);
    Variables variables = read_variables(in, amounts, pod_);
    bool replaces_entrypoint = false;
    container.command = read_command(in, variables, replaces_entrypoint, pod_);
    container.environment = std::move(variables.values);
    container.environment.merge(variables.links);
    container.image_entrypoint = !replaces_entrypoint;
    container.directory = in.text("workingDir");
    read_mounts(in, pod_);
    if (container.kind == ContainerKind::sidecar) container.checks = read_probes(in, pod_);
    container.user = options.read(in, false);
    read_lifecycle(in, pod_, false);
    settings_.containers.push_back(std::move(container));
  }

  PodContext& pod_;
  StageSpec& stage_;
  TaskSettings& settings_;
  double cpus_ = 0;
  double cpu_limit_ = 0;
  double memory_ = 0;
  double memory_request_ = 0;
  double disk_ = 0;
  double gpus_ = 0;
  bool lacks_cpu_limit_ = false;
  bool lacks_memory_ = false;
  bool is_memory_unlimited_ = false;
};

}  // namespace

Result<double> read_quantity(const Json& value) {
  const std::string text = value.is_string() || value.is_number() ? plain_text(value) : "";
  std::string_view unit = text;
  const double number = take_number<double>(unit).value_or(-1);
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
  if (known != units.end() && number >= 0) return number * known->second;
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

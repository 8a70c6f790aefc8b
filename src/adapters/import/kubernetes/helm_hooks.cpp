#include "adapters/import/kubernetes/helm_hooks.hpp"

#include <algorithm>
#include <tuple>

#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"

namespace cluster::importing::kubernetes {
namespace {

constexpr const char* hook_annotation = "helm.sh/hook";

enum class HookPhase : std::uint8_t { before, none, after };

std::string helm_annotation(const Json& object, const char* name) {
  Findings reported_elsewhere;
  ObjectReader in(object, "", reported_elsewhere);
  ObjectReader metadata(in, "metadata");
  std::string text = lower_case(ObjectReader(metadata, "annotations").text(name));
  std::erase_if(text, [](char c) { return c == ' ' || c == '\n' || c == '\t' || c == '+'; });
  return text;
}

bool is_hook_of(const HelmHook& hook, const std::string& action) {
  return hook.events.contains("pre-" + action) || hook.events.contains("post-" + action);
}

// A hook has one place in the order. That of the installation also works in an empty project.
HookPhase hook_phase_of(const Workload& workload) {
  const HelmHook& hook = workload.object->hook;
  if (hook.events.empty()) return HookPhase::none;
  return hook.events.contains(is_hook_of(hook, "install") ? "pre-install" : "pre-upgrade")
             ? HookPhase::before
             : HookPhase::after;
}

void start_after(const Workload& earlier, Workload& later) {
  const JobSpec& job = earlier.job.job;
  const bool is_hook = hook_phase_of(earlier) != HookPhase::none;
  // Helm waits only for hooks that end. Other pods may wait for a later hook, often in an init
  // container.
  const auto& containers = job.stages.front().settings.containers;
  if (!is_hook && std::ranges::count(containers, ContainerKind::init, &TaskContainer::kind) > 0)
    return;
  later.job.starts_after.push_back(earlier.job_name);
  if (is_hook && job.kind == JobKind::batch) return;
  later.job.conditions.push_back(
      {.name = earlier.job_name, .condition = DependencyCondition::started});
}

}  // namespace

bool is_helm_hook(const Json& object) { return !helm_annotation(object, hook_annotation).empty(); }

bool read_helm_hook(Object& object) {
  const std::string events = helm_annotation(*object.value, hook_annotation);
  if (events.empty()) return true;
  HelmHook& hook = object.hook;
  for (const std::string& event : split<std::string>(events, ",")) hook.events.insert(event);
  const std::string weight = helm_annotation(*object.value, "helm.sh/hook-weight");
  std::string_view digits = weight;
  hook.weight = take_number<decltype(hook.weight)>(digits).value_or(hook.weight);
  if (is_hook_of(hook, "install") || is_hook_of(hook, "upgrade")) return true;
  object.findings->push_back({object.place + "/metadata/annotations",
                              "make " + object.name + " a " + events + " hook, which was left out",
                              false});
  return false;
}

void order_helm_hooks(std::vector<Workload>& workloads) {
  std::vector<Workload*> ordered;
  for (Workload& one : workloads) {
    if (one.is_converted) ordered.push_back(&one);
  }
  std::ranges::stable_sort(ordered, {}, [](const Workload* one) {
    return std::tuple(hook_phase_of(*one), one->object->hook.weight, one->object->name);
  });
  for (std::size_t i = 0; i < ordered.size(); ++i) {
    const HelmHook& hook = ordered[i]->object->hook;
    const bool is_hook = !hook.events.empty();
    ordered[i]->job.install_only = is_hook && !is_hook_of(hook, "upgrade");
    ordered[i]->job.upgrade_only = is_hook && !is_hook_of(hook, "install");
    // It names all earlier ones, because a deployment may leave some of them out.
    for (std::size_t j = 0; j < i && (is_hook || hook_phase_of(*ordered[j]) == HookPhase::before);
         ++j)
      start_after(*ordered[j], *ordered[i]);
  }
}

}  // namespace cluster::importing::kubernetes

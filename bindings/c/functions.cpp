// Opens `Functions`, and runs the host's functions and actors.
#include "bindings/c/functions.hpp"

#include <utility>
#include <vector>

#include "bindings/c/handles.hpp"
#include "bindings/c/work.hpp"

using namespace cluster;
using namespace cluster::c;

namespace {

// `open` gets the options, and returns the `ForeignFunctions`.
template <class Open>
std::int32_t open_functions(const std::shared_ptr<Queue>& queue, cluster_work* work,
                            const cluster_functions_options* given, cluster_functions** out,
                            Open open) {
  if (out == nullptr) return refuse(Errc::invalid_argument, "`out` is NULL");
  if (cluster_detail::is_simulated_thread())
    return refuse(Errc::unsupported, "only functions in C++ can be simulated");
  const auto known = taken(given, cluster_functions_options CLUSTER_FUNCTIONS_OPTIONS_INIT,
                           "cluster_functions_options");
  if (!known) return refuse(known.error());
  auto resources = taken_resources(known->resources, "cluster_functions_options.resources");
  if (!resources) return refuse(resources.error());
  if (known->slots < -1 || known->slots > 65'536)
    return refuse(Errc::invalid_argument, "a copy has 0 to 65,536 slots");
  FunctionOptions options{.resources = *std::move(resources)};
  if (known->slots >= 0) options.slots = static_cast<std::uint32_t>(known->slots);
  if (known->memory_max != 0) options.memory_max = known->memory_max;
  Result<ForeignFunctions> opened = open(std::move(options));
  if (!opened) return refuse(opened.error());
  *out = new cluster_functions{known->queue != nullptr ? known->queue->queue : queue,
                               *std::move(opened), work};
  return CLUSTER_OK;
}

ForeignBody body_of(std::shared_ptr<Queue> queue, cluster_function function, void* context) {
  return [queue = std::move(queue), function, context](Call& call, ForeignArguments arguments,
                                                       void* actor) -> Result<std::string> {
    std::vector<cluster_slice> slices;
    slices.reserve(arguments.size());
    for (const auto& argument : arguments) slices.push_back(slice(argument.value.view()));
    cluster_run run{queue, call, static_cast<ForeignActor*>(actor)};
    const std::int32_t code = function(context, &run, slices.data(), slices.size());
    if (code == CLUSTER_OK) return std::move(run.result);
    return Error{taken_error(code), run.failure.empty() ? cluster_error_name(code) : run.failure};
  };
}

}  // namespace

int32_t cluster_functions_open(cluster_work* work, const cluster_functions_options* given,
                               cluster_functions** out) {
  if (auto code = refusal_of(work)) return code;
  if (!work->own) return refuse(Errc::already_exists, "this work already has functions");
  const auto open = [work](FunctionOptions options) {
    auto opened = ForeignFunctions::open(work->own, std::move(options));
    if (opened) work->work = &opened->functions().work();
    return opened;
  };
  const std::int32_t code = open_functions(work->queue, work, given, out, open);
  if (code == CLUSTER_OK) work->functions = *out;
  return code;
}

int32_t cluster_functions_open_alone(cluster_runtime* runtime,
                                     const cluster_functions_options* given,
                                     cluster_functions** out) {
  if (auto code = refusal_of(runtime)) return code;
  return open_functions(runtime->queue, nullptr, given, out, [runtime](FunctionOptions options) {
    return ForeignFunctions::open_alone(*runtime->runtime, std::move(options));
  });
}

void cluster_functions_stop(cluster_functions* of) {
  if (is_usable(of)) of->foreign.stop();
}

// The functions that still run may use the handle.
void cluster::c::close_functions(cluster_functions* of) {
  of->foreign.stop();
  delete of;
}

void cluster_functions_close(cluster_functions* of) {
  if (is_usable(of)) of->work != nullptr ? cluster_work_close(of->work) : close_functions(of);
}

int32_t cluster_functions_define(cluster_functions* of, const char* name, const char* types,
                                 cluster_function function, void* context) {
  if (auto code = refusal_of(of)) return code;
  if (function == nullptr) return refuse(Errc::invalid_argument, "`function` is NULL");
  const auto defined =
      of->foreign.define(text(name), text(types), body_of(of->queue, function, context));
  return defined ? CLUSTER_OK : refuse(defined.error());
}

int32_t cluster_functions_open_actors(cluster_functions* of, const cluster_actor_type* given) {
  if (auto code = refusal_of(of)) return code;
  const auto type = taken(given, cluster_actor_type CLUSTER_ACTOR_TYPE_INIT, "cluster_actor_type");
  if (!type) return refuse(type.error());
  const auto forget = [end = type->forget, context = type->context](ByteView state) {
    if (end != nullptr) end(context, slice(state));
  };
  const auto opened = of->foreign.open_actors(
      {text(type->name), text(type->types), type->is_unsaved == 0,
       type->count == 0 ? ActorOptions() : ActorOptions{type->count},
       type->function == nullptr ? nullptr : body_of(of->queue, type->function, type->context),
       forget});
  return opened ? CLUSTER_OK : refuse(opened.error());
}

int32_t cluster_functions_forget(cluster_functions* of, cluster_slice prefix, uint64_t tag) {
  if (auto code = refusal_of(of)) return code;
  return answer(of->queue, tag, CLUSTER_EVENT_DONE,
                of->foreign.functions().forget(std::string(view(prefix))),
                [tag](std::uint64_t count) { return event_of(tag, CLUSTER_EVENT_DONE, count); });
}

size_t cluster_functions_metrics(cluster_functions* of, char* to, size_t capacity) {
  return is_usable(of) ? give_text(to_prometheus(of->foreign.functions().metrics()), to, capacity)
                       : 0;
}

int32_t cluster_functions_trace(cluster_functions* of, uint64_t tag) {
  if (auto code = refusal_of(of)) return code;
  return answer(of->queue, tag, CLUSTER_EVENT_JSON, of->foreign.functions().trace(),
                [tag](std::string json) {
                  Pending pending = event_of(tag, CLUSTER_EVENT_JSON);
                  set_text(pending, std::move(json));
                  return pending;
                });
}

int32_t cluster_run_return(cluster_run* run, cluster_slice result) {
  if (auto code = refusal_of(run)) return code;
  run->result = view(result);
  return CLUSTER_OK;
}

int32_t cluster_run_fail(cluster_run* run, int32_t error, const char* why) {
  if (auto code = refusal_of(run)) return code;
  run->failure = text(why);
  return error == CLUSTER_OK ? CLUSTER_E_FAILED : error;
}

int32_t cluster_run_is_cancelled(cluster_run* run) {
  return !is_usable(run) || run->call.is_cancelled() ? 1 : 0;
}

void cluster_run_watch(cluster_run* run, uint64_t tag) {
  if (!is_usable(run)) return;
  run->on_cancel.emplace(run->call.cancel(), [queue = run->queue, tag] {
    queue->push(event_of(tag, CLUSTER_EVENT_CALL_CANCELLED));
  });
}

void cluster_run_progress(cluster_run* run, double fraction) {
  if (is_usable(run)) run->call.progress(fraction);
}

void cluster_run_pause(cluster_run* run) {
  if (is_usable(run)) run->call.pause();
}

void cluster_run_resume(cluster_run* run) {
  if (is_usable(run)) run->call.resume();
}

cluster_slice cluster_run_state(cluster_run* run) {
  return slice(is_usable(run) && run->actor != nullptr ? run->actor->state.view() : ByteView());
}

int32_t cluster_run_set_state(cluster_run* run, cluster_slice state) {
  if (auto code = refusal_of(run)) return code;
  if (run->actor == nullptr) return refuse(Errc::invalid_argument, "only an actor has a state");
  run->actor->state = Bytes(view(state));
  return CLUSTER_OK;
}

#include "client/volumes/volume_work.hpp"

#include <atomic>
#include <deque>

#include "client/start.hpp"
#include "client/tasks/notifier.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

constexpr std::size_t volume_output_max = 1 << 20;
constexpr std::size_t volume_error_text_max = 2000;
constexpr Duration volume_reader_pause = std::chrono::milliseconds(20);

using VolumeReporter = std::function<void(VolumeResult)>;

backups::SendRequest sender_of(const Call& call) {
  return [call](const admin::AgentTarget& agent, wire::AdminBody request, Duration timeout) {
    const auto response = std::make_shared<Response<wire::AdminBody>>(
        call.ask_agent<wire::AdminBody>(agent, std::move(request), timeout));
    return [call, response]() -> Result<wire::AdminBody> {
      auto body = response->get();
      const auto ended = call.ended();
      if (body || !ended) return body;
      // Some requests are repeated after `timed_out`.
      return Error{Errc::cancelled, ended->context, body.error().outcome};
    };
  };
}

Result<void> do_volume_work(const Call& call, const std::stop_token& stop, const VolumeWork& work,
                            const VolumeReporter& report) {
  bool has_error_output = false;
  backups::Observer observer;
  observer.on_output = [&](ByteView output, ByteView error) {
    has_error_output = has_error_output || !error.empty();
    if (!output.empty() || !error.empty()) report({.output = Bytes(output), .error = Bytes(error)});
  };
  observer.on_notice = [&](const std::string& text) { report({.notices = {text}}); };
  observer.on_warning = [&](const std::string& text) { report({.warnings = {text}}); };
  backups::Agents agents(agent_link_of(call, stop), std::move(observer));
  Result<void> done = work({call, agents, report, has_error_output});
  const auto ended = call.ended();
  if (done || !ended) return done;
  return Error{ended->code, done.error().context, done.error().outcome};
}

// `report` is called on the work's thread.
Op<void> run_until_cancelled(Call call, VolumeWork work, VolumeReporter report) {
  std::stop_source stop;
  // This sleep ends only with the call, or with the work.
  call.until(stop.get_token()).sleep(Duration::max()).then([stop](const Result<void>&) mutable {
    stop.request_stop();
  });
  const std::function<Result<void>()> body = [&] {
    return do_volume_work(call, stop.get_token(), work, report);
  };
  auto done = co_await call.blocking(body);
  stop.request_stop();
  co_return done;
}

ByteView last_bytes(ByteView text, std::size_t size_max) {
  return text.substr(text.size() - std::min(text.size(), size_max));
}

void merge_volume_results(VolumeResult& all, const VolumeResult& part) {
  const auto append = [](auto& to, const auto& from) {
    to.insert(to.end(), from.begin(), from.end());
  };
  const auto append_bytes = [](Bytes& to, const Bytes& from) {
    if (!from.empty())
      to = Bytes(last_bytes(std::string(to.view()).append(from.view()), volume_output_max));
  };
  append(all.volumes, part.volumes);
  append(all.files, part.files);
  append(all.notices, part.notices);
  append(all.warnings, part.warnings);
  append_bytes(all.output, part.output);
  append_bytes(all.error, part.error);
}

Result<void> do_keyed_work(const CallKey& key, const VolumeWork& work,
                           const VolumeContext& context) {
  if (const auto earlier = earlier_result<VolumeResult>(recall_note(context.call, key).get())) {
    if (!*earlier) return earlier->error();
    context.report(**earlier);
    return {};
  }
  VolumeResult all;
  const VolumeReporter report = [&](VolumeResult part) {
    merge_volume_results(all, {.volumes = part.volumes, .files = part.files});
    context.report(std::move(part));
  };
  if (auto done = work({context.call, context.agents, report, context.has_error_output, key});
      !done)
    return done;
  const auto kept = keep_result(context.call.detached(), key, all).get();
  return kept ? Result<void>() : kept.error();
}

Op<VolumeResult> volume_work_call(Call call, VolumeWork work) {
  VolumeResult all;
  const VolumeReporter report = [&all](const VolumeResult& part) {
    merge_volume_results(all, part);
  };
  const auto done = co_await run_until_cancelled(call, work, report);
  if (done) co_return all;
  Error error = done.error();
  if (!all.error.empty())
    error.context.append(": ").append(
        without_spaces(last_bytes(all.error.view(), volume_error_text_max)));
  for (const std::string& warning : all.warnings) error.context += "; " + warning;
  for (const VolumeRef& volume : all.volumes) error.context += "; " + volume.name + " was created";
  co_return error;
}

class VolumeProgressSource final : public Source<VolumeResult> {
 public:
  explicit VolumeProgressSource(VolumeWork work) : work_(std::move(work)) {}
  ~VolumeProgressSource() override { stop_.request_stop(); }

  Op<std::optional<VolumeResult>> next(Call call) override {
    if (work_) {
      if (auto ended = call.ended()) co_return *std::move(ended);
      begin(call.detached().until(stop_.get_token()));
    }
    while (state_->parts.empty() && !state_->result) {
      const auto woken = co_await state_->changed.wait(call);
      if (woken) continue;
      if (woken.error().code != Errc::cancelled)
        co_return Error{woken.error().code, woken.error().context, Outcome::maybe};
      // The work's own result says how far it has come.
      stop_.request_stop();
      call = call.detached();
    }
    if (state_->parts.empty()) {
      if (!*state_->result) co_return state_->result->error();
      co_return std::optional<VolumeResult>();
    }
    std::optional part(std::move(state_->parts.front()));
    state_->parts.pop_front();
    state_->unread -= part->output.size() + part->error.size();
    if (const auto ended = call.ended(); ended && ended->code == Errc::cancelled)
      stop_.request_stop();
    co_return part;
  }

 private:
  struct State {
    std::deque<VolumeResult> parts;
    std::optional<Result<void>> result;
    Notifier changed;
    std::atomic<std::size_t> unread{0};  // Only this is used outside the node thread.
  };

  void begin(const Call& call) {
    const VolumeReporter report = [call, state = state_](VolumeResult part) {
      while (state->unread > volume_output_max && call.sleep(volume_reader_pause).get()) {
      }
      state->unread += part.output.size() + part.error.size();
      call.host().post([state, news = std::move(part)]() mutable {
        state->parts.push_back(std::move(news));
        state->changed.notify();
      });
    };
    run_until_cancelled(call, std::exchange(work_, nullptr), report)
        .then([state = state_](Result<void> result) {
          state->result = std::move(result);
          state->changed.notify();
        });
  }

  VolumeWork work_;  // Null once it has begun.
  const std::shared_ptr<State> state_ = std::make_shared<State>();
  std::stop_source stop_;
};

}  // namespace

VolumeWork keyed_work(CallKey key, VolumeWork work) {
  if (key.key.empty()) return work;
  return std::bind_front(do_keyed_work, std::move(key), std::move(work));
}

Op<VolumeResult> run_volume_work(const Client& client, VolumeWork work) {
  return start(client, volume_work_call, std::move(work));
}

Stream<VolumeResult> stream_volume_work(const Client& client, VolumeWork work) {
  return stream<VolumeResult>(client, std::make_shared<VolumeProgressSource>(std::move(work)));
}

backups::AgentLink agent_link_of(const Call& call, std::stop_token stop) {
  return {sender_of(call), sender_of(call.detached()), std::move(stop)};
}

backups::Part part_of(const VolumePlace& place) {
  return {.name = place.row.name,
          .agent = {place.agent.id, place.agent.endpoint},
          .hostname = place.agent.hostname,
          .instance = place.user ? instance_name(*place.user) : "",
          .role = place.row.role,
          .disk_bytes = place.row.bytes,
          .service = place.user ? place.user->service : ""};
}

VolumeRef ref_of(const backups::Part& part) {
  return {.name = part.name,
          .agent = part.agent.id.value(),
          .hostname = part.hostname,
          .instance = part.instance};
}

}  // namespace cluster::calls

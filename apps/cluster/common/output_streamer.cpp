#include "output_streamer.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "text.hpp"

namespace cluster::app {
namespace {

constexpr Duration read_wait = std::chrono::seconds(10);
constexpr Duration read_timeout = read_wait + std::chrono::seconds(5);
constexpr Duration locate_timeout = std::chrono::seconds(10);
constexpr Duration pause = std::chrono::milliseconds(200);
// A master's list may lag a little behind the launch of a task.
constexpr Duration forgotten_after = std::chrono::seconds(10);
constexpr Duration notice_after = std::chrono::seconds(2);
constexpr std::uint32_t chunk_size_max = 1 << 20;

}  // namespace

OutputStreamer::OutputStreamer(admin::Client& admin, runtime::Host& host, wire::GetTasks query,
                               bool follow, Hooks hooks)
    : admin_(admin),
      host_(host),
      query_(std::move(query)),
      follow_(follow),
      hooks_(std::move(hooks)),
      alarm_(host.make_alarm([this] {
        next_wake_ = time_never;
        step();
      })) {}

void OutputStreamer::add(const TaskKey& task, bool standard_error) {
  streams_.try_emplace(StreamKey{task, standard_error});
  wake_at(host_.now());
}

void OutputStreamer::resume(const TaskKey& task) {
  if (const auto place = places_.find(task); place != places_.end() && place->second.lost) {
    places_.erase(place);
  }
  for (const bool standard_error : {false, true}) {
    const auto stream = streams_.find({task, standard_error});
    if (stream == streams_.end() || !std::exchange(stream->second.was_lost, false)) continue;
    if (!standard_error) complain(task.task.value() + " has returned; its output continues");
    stream->second.ended = false;
    stream->second.gone_since = time_never;
    wake_at(host_.now());
  }
}

bool OutputStreamer::is_idle() const {
  return std::all_of(streams_.begin(), streams_.end(),
                     [](const auto& entry) { return entry.second.ended; });
}

// Starts to read all streams that are ready, and looks up the agents that are not known.
void OutputStreamer::step() {
  Time now = host_.now();
  for (auto& [key, stream] : streams_) {
    if (stream.ended || stream.reading) continue;
    if (stream.retry_at > now) {
      wake_at(stream.retry_at);
      continue;
    }
    auto place = places_.find(key.task);
    if (place == places_.end()) {
      locate_wanted_ = true;
    } else {
      read(key, stream, place->second.endpoint);
    }
  }
  if (locate_wanted_ && !locating_) {
    if (locate_at_ <= now) {
      locate();
    } else {
      wake_at(locate_at_);
    }
  }
}

void OutputStreamer::locate() {
  locating_ = true;
  locate_wanted_ = false;
  locate_at_ = host_.now() + pause;
  admin_.ask(query_, locate_timeout).then(lifeline_.guard([this](Result<wire::AdminBody> body) {
    located(admin::expect<wire::TaskRows>(std::move(body)));
  }));
}

void OutputStreamer::located(Result<wire::TaskRows> rows) {
  locating_ = false;
  if (rows) {
    for (const auto& row : rows->rows) {
      if (row.agent.empty()) continue;
      places_[row.key] = Place{.endpoint = row.agent_endpoint,
                               .over = is_terminal(row.status.state),
                               .lost = row.status.state == TaskState::lost};
    }
    end_forgotten(rows->rows);
  } else if (rows.error().code == Errc::no_leader) {
    // If no master answers either, this machine may be cut off. That time does not count.
    for (auto& [key, stream] : streams_) stream.gone_since = time_never;
  }
  // If the master does not list the task, or if there is no master, the next step asks again after
  // a pause.
  wake_at(host_.now());
}

// The masters forget ended tasks after some time.
void OutputStreamer::end_forgotten(const std::vector<wire::TaskRow>& known) {
  const Time now = host_.now();
  for (auto& [key, stream] : streams_) {
    if (stream.ended || stream.reading || places_.contains(key.task)) continue;
    const bool is_known = std::any_of(
        known.begin(), known.end(), [&](const wire::TaskRow& row) { return row.key == key.task; });
    if (is_known) continue;
    stream.gone_since = std::min(stream.gone_since, now);
    if (now - stream.gone_since > forgotten_after) {
      end(key, stream, "the masters do not know the task any more");
    }
  }
}

void OutputStreamer::read(const StreamKey& key, Stream& stream, const Endpoint& at) {
  stream.reading = true;
  wire::ReadTaskLog question{.framework = key.task.framework,
                             .task = key.task.task,
                             .standard_error = key.standard_error,
                             .offset = stream.offset,
                             .size_max = chunk_size_max,
                             .wait = follow_ ? read_wait : Duration{},
                             .with_times = wanted_.with_times,
                             .container = wanted_.container};
  if (!stream.has_begun) {
    question.lines = wanted_.lines;
    question.since = wanted_.since;
    question.only_new = wanted_.only_new;
  }
  admin_.ask_at(at, std::move(question), read_timeout)
      .then(lifeline_.guard([this, key](Result<wire::AdminBody> body) {
        received(key, admin::expect<wire::LogChunk>(std::move(body)));
      }));
}

void OutputStreamer::received(const StreamKey& key, Result<wire::LogChunk> chunk) {
  Stream& stream = streams_.at(key);
  stream.reading = false;
  if (!chunk) return failed(key, stream, chunk.error());
  stream.gone_since = time_never;
  // A gap may also be at the very end. The last chunk is then empty and begins after the data that
  // was read.
  const bool is_partial = wanted_.lines > 0 || wanted_.since != WallTime{} || wanted_.only_new;
  if (!std::exchange(stream.has_begun, true) && is_partial) stream.offset = chunk->offset;
  const bool has_gap = chunk->offset > stream.offset && (!chunk->data.empty() || chunk->ended);
  if (has_gap && !std::exchange(stream.told_gap, true)) {
    complain("the output of " + key.task.task.value() +
             " is not complete: its agent did not keep or could not store all of it");
  }
  if (!chunk->data.empty()) {
    stream.offset = chunk->offset + chunk->data.size();
    if (hooks_.on_chunk) {
      hooks_.on_chunk(key.task, key.standard_error, *chunk);
    } else {
      hooks_.on_data(key.task, key.standard_error, chunk->data.view());
    }
  }
  if (chunk->ended || (!follow_ && chunk->data.empty())) return end(key, stream, "");
  wake_at(host_.now());
}

void OutputStreamer::failed(const StreamKey& key, Stream& stream, const Error& error) {
  Time now = host_.now();
  stream.gone_since = std::min(stream.gone_since, now);
  // Whoever may read the beginning may read the rest, unless the agent cannot ask a master now.
  const bool is_refused = error.code == Errc::permission || error.code == Errc::invalid_argument;
  if (is_refused && (!stream.has_begun || now - stream.gone_since > patience_)) {
    return end(key, stream, error.context);
  }
  if (now - stream.gone_since > notice_after && !std::exchange(has_told_gone_, true)) {
    complain(fmt::format("the agent of {} does not answer ({}); trying again",
                         key.task.task.value(), error.context));
  }
  auto place = places_.find(key.task);
  bool over = place != places_.end() && place->second.over;
  bool lost = place != places_.end() && place->second.lost;
  // The master's answer may be outdated, but a task that had ended then has still ended.
  if (over && (lost || error.code == Errc::not_found || now - stream.gone_since > patience_)) {
    stream.was_lost = lost;
    return end(key, stream, error.context.empty() ? error.message() : error.context);
  }
  places_.erase(key.task);
  stream.retry_at = now + pause;
  wake_at(stream.retry_at);
}

void OutputStreamer::end(const StreamKey& key, Stream& stream, const std::string& problem) {
  stream.ended = true;
  StreamKey copy = key;
  hooks_.on_end(copy.task, copy.standard_error, problem);
}

void OutputStreamer::wake_at(Time at) {
  if (at >= next_wake_) return;
  next_wake_ = at;
  alarm_->set(at);
}

}  // namespace cluster::app

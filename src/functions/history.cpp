#include "functions/history.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/text/json_writer.hpp"
#include "functions/parts.hpp"

namespace cluster::functions {
namespace {

constexpr std::size_t spans_max = 65'536;
constexpr Duration span_time_max = std::chrono::years(1000);

void write_copy(JsonWriter& json, std::size_t process, const std::string& name,
                std::vector<History::Span> spans) {
  const auto write = [&](const std::string& title, const char* phase, const auto& rest) {
    json.open_object();
    json.field("name", title);
    json.field("ph", phase);
    json.field("pid", process);
    rest();
    json.close_object();
  };
  write("process_name", "M", [&] {
    json.key("args");
    json.open_object();
    json.field("name", name);
    json.close_object();
  });
  // Calls that overlap need different tracks.
  std::ranges::stable_sort(spans, {}, &History::Span::began);
  std::vector<Duration> ends;
  for (const History::Span& span : spans) {
    auto track = std::ranges::find_if(ends, [&](Duration end) { return end <= span.began; });
    if (track == ends.end()) track = ends.emplace(track);
    *track = std::clamp(span.began, {}, span_time_max) + std::clamp(span.took, {}, span_time_max);
    write(span.name, "X", [&] {
      json.field("tid", process * 1000 + static_cast<std::size_t>(track - ends.begin()));
      json.field("cat", span.has_failed ? "failed" : "call");
      json.field("ts", span.began.count());
      json.field("dur", span.took.count());
    });
  }
}

}  // namespace

void History::add(const std::string& name, Time began, Duration took, bool has_failed) {
  Span& span = added_ < spans_max ? spans_.emplace_back() : spans_[added_ % spans_max];
  ++added_;
  span.name = name;
  span.began = began.time_since_epoch();
  span.took = took;
  span.has_failed = has_failed;
}

Bytes History::encoded() const {
  const Duration offset = host_.wall_now().time_since_epoch() - host_.now().time_since_epoch();
  std::vector<Span> spans = spans_;
  for (Span& span : spans) span.began += offset;
  return Bytes(encode_value(spans));
}

Op<std::string> gather_trace(std::shared_ptr<Engine> engine) {
  if (auto why = engine->refusal()) co_return *std::move(why);
  std::vector<std::pair<std::string, Op<Bytes>>> copies;
  Promise<Bytes> own(engine->delivery);
  copies.emplace_back(engine->work_options.member, own.op());
  engine->soon(
      [own = std::move(own)](Parts& parts) mutable { own.complete(parts.history.encoded()); });
  const CallOptions briefly{.timeout = std::chrono::seconds(5)};
  for (const WorkMember& member :
       engine->work ? engine->work->members() : std::vector<WorkMember>()) {
    if (member.is_self) continue;
    copies.emplace_back(member.name, engine->work->call(member.name, history_handler, {}, briefly));
  }
  std::string text;
  JsonWriter json(text);
  json.open_object();
  json.key("traceEvents");
  json.open_array();
  std::size_t process = 0;
  for (auto& [name, asked] : copies) {
    const Result<Bytes> got = co_await std::move(asked);
    auto spans = got ? decode_value<std::vector<History::Span>>(got->view()) : got.error();
    if (spans) {
      write_copy(json, ++process, name, *std::move(spans));
    } else {
      write_copy(json, ++process, name + ": " + spans.error().message(), {});
    }
  }
  json.close_array();
  json.close_object();
  co_return text;
}

}  // namespace cluster::functions

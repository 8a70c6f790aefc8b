#include "replog/forming/driver.hpp"

#include <algorithm>
#include <utility>

#include "replog/forming/note_file.hpp"

namespace cluster::forming {
namespace {

constexpr Duration discover_interval = std::chrono::seconds(1);
// How long to inform founders that do not know yet that the plan is settled; after that, members
// inform them.
constexpr Duration linger_max = std::chrono::seconds(2);

}  // namespace

Driver::Driver(runtime::Host& host, runtime::ListenerId listener, DriverOptions options, Note note)
    : host_(host),
      options_(std::move(options)),
      log_(host.logger().with_part("forming")),
      core_(options_.core, std::move(note), log_, host.now()),
      links_(host, listener, {.secret = options_.secret, .members = {}}, *this),
      calls_(host),
      alarm_(host.make_alarm([this] { wake(); })),
      discover_at_(host.now()) {
  if (core_.note().is_done()) done_at_ = host.now();
  alarm_->set(host.now());
}

Driver::~Driver() = default;

FormingStatus Driver::status() const {
  FormingStatus status = core_.status(host_.now());
  if (!discovery_error_.empty()) status.advice = discovery_error_;
  if (failure_) status.advice = failure_->message();
  return status;
}

void Driver::finish(Promise<Note> promise, const CallOptions& options) {
  if (failure_) return promise.complete(*failure_);
  const runtime::CallTerms terms = runtime::terms_of(options, host_.now(), Duration::max());
  auto give_up = [this](std::uint64_t call, Errc why) { this->give_up(call, why); };
  waiting_.push_back({std::move(promise), calls_.open(terms, std::move(give_up))});
  wake();
}

void Driver::give_up(std::uint64_t call, Errc why) {
  auto at = std::find_if(waiting_.begin(), waiting_.end(),
                         [call](const Waiting& one) { return one.call.id() == call; });
  if (at == waiting_.end()) return;
  Promise<Note> promise = std::move(at->promise);
  waiting_.erase(at);
  FormingStatus now = status();
  promise.complete(Error{why, to_string(now) + (now.advice.empty() ? "" : "; " + now.advice)});
}

void Driver::wake() {
  const Time now = host_.now();
  calls_.expire(now);
  if (now >= discover_at_) look_at_discovery();
  Effects effects;
  core_.on_time(now, effects);
  perform(std::move(effects));
}

void Driver::set_alarm() {
  Time at = std::min({core_.deadline(), discover_at_, calls_.deadline()});
  alarm_->set(at);
}

void Driver::look_at_discovery() {
  discover_at_ = time_never;
  auto take = lifeline_.guard(
      [this](Result<std::vector<Endpoint>> found) { take_addresses(std::move(found)); });
  host_.post_background([&host = host_, discovery = options_.discovery, take]() mutable {
    auto found = discovery.find();
    host.post([take, found = std::move(found)]() mutable { take(std::move(found)); });
  });
}

void Driver::take_addresses(Result<std::vector<Endpoint>> found) {
  discover_at_ = host_.now() + discover_interval;
  discovery_error_ = found ? std::string() : found.error().context;
  if (found) core_.on_addresses(host_.now(), *found);
  perform({});
}

void Driver::on_request(runtime::SessionId session, KeyKind, const Message& message) {
  auto* here = std::get_if<Here>(&message);
  if (here == nullptr) {
    return links_.answer(session, Refused{Errc::no_leader, "is no member of a cluster yet"});
  }
  Effects effects;
  links_.answer(session, core_.on_request(host_.now(), *here, effects));
  perform(std::move(effects));
}

void Driver::on_response(const Endpoint& asked, const Message& message,
                         const Certified& certified) {
  Effects effects;
  core_.on_response(host_.now(), asked, message, certified, effects);
  perform(std::move(effects));
}

void Driver::on_unreachable(const Endpoint& asked, const Error& why) {
  core_.on_unreachable(asked, why);
  perform({});
}

void Driver::perform(Effects effects) {
  for (const Ask& ask : effects.asks) links_.ask(ask.to, KeyKind::secret, ask.request);
  if (effects.store) store(*std::move(effects.store));
  tell_status();
  end();
  set_alarm();
}

void Driver::store(Note note) {
  note.secret = options_.secret;
  auto finish = lifeline_.guard([this](Result<void> written) {
    if (!written) {
      failure_ = written.error();
      for (Waiting& one : std::exchange(waiting_, {})) one.promise.complete(*failure_);
      return tell_status();
    }
    Effects effects;
    core_.on_stored(host_.now(), effects);
    if (core_.note().is_done()) done_at_ = host_.now();
    perform(std::move(effects));
  });
  host_.post_group(
      [&host = host_, directory = options_.directory, note = std::move(note), finish]() mutable {
        auto written = write_note(directory, note);
        host.post([finish, written = std::move(written)]() mutable { finish(std::move(written)); });
      });
}

void Driver::tell_status() {
  FormingStatus now = status();
  if (now == told_) return;
  told_ = now;
  const std::string text = to_string(now);
  if (std::exchange(logged_, text + now.advice) != text + now.advice) {
    log_.info("on its way", "status", text, "advice", now.advice);
  }
  if (!options_.on_status) return;
  host_.delivery()->execute([tell = options_.on_status, now = std::move(now)] { tell(now); });
}

void Driver::end() {
  if (done_at_ == time_never || waiting_.empty()) return;
  if (!core_.is_known_to_all() && host_.now() < done_at_ + linger_max) return;
  for (Waiting& one : std::exchange(waiting_, {})) one.promise.complete(core_.note());
}

}  // namespace cluster::forming

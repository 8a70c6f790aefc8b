// Implements the public class `Forming`.
#include <utility>

#include "cluster/formation.hpp"
#include "replog/forming/beginning.hpp"
#include "replog/forming/driver.hpp"
#include "replog/storage/directory.hpp"

namespace cluster {

std::string to_string(const FormingStatus& status) {
  using Stage = FormingStatus::Stage;
  std::string text = status.stage == Stage::formed    ? "formed"
                     : status.stage == Stage::joining ? "joining: asks to be let in"
                     : status.stage == Stage::agreeing
                         ? "forming: " + std::to_string(status.seen) + " of " +
                               std::to_string(status.expected) + " have agreed"
                         : "forming: seen " + std::to_string(status.seen) + " of " +
                               std::to_string(status.expected);
  if (status.stage == Stage::formed || status.stage == Stage::joining) return text;
  const char* before = ", missing ";
  for (const FormingStatus::Missing& missing : status.missing) {
    text += before + to_string(missing.endpoint) + ": " + missing.why;
    before = ", ";
  }
  return text;
}

// Driver and listener are created and destroyed on the node thread.
struct Forming::Impl : std::enable_shared_from_this<Forming::Impl> {
  Impl(runtime::Host& h, LogOptions o, replog::DirectoryLock l)
      : host(h), options(std::move(o)), lock(std::move(l)) {}

  runtime::Host& host;
  runtime::HostHold hold = host.hold();
  LogOptions options;
  std::optional<replog::DirectoryLock> lock;
  runtime::ListenerId listener;
  std::unique_ptr<forming::Driver> driver;  // None if it has ended or was not needed.
  std::size_t founders = 0;

  // Releases the address and the directory. Node thread only.
  void end() {
    driver.reset();
    if (listener) host.transport().stop_listening(std::exchange(listener, {}));
    host.finish_groups();  // The note may still be on its way to the disk.
    lock.reset();
  }
};

Forming::Forming(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Forming::Forming(Forming&&) noexcept = default;
Forming& Forming::operator=(Forming&& other) noexcept {
  std::swap(impl_, other.impl_);
  return *this;
}

Forming::~Forming() {
  if (!impl_) return;
  if (impl_->host.is_forked()) {
    runtime::leave_to_parent(std::move(impl_));
    return;
  }
  runtime::run_on_node(impl_->host, [impl = impl_.get()] { impl->end(); });
}

Result<Forming> Forming::start(Runtime& runtime, LogOptions options, Formation formation,
                               FormingOptions how) {
  runtime::Host& host = runtime.host();
  if (host.is_forked()) return runtime::forked_error();
  if (host.disks() != nullptr) {
    return Error{
        Errc::unsupported,
        "a simulated directory does not form by itself: give LogOptions::cluster, self and "
        "members"};
  }
  if (options.directory.empty()) {
    return Error{Errc::invalid_argument, "LogOptions::directory is empty; name one"};
  }
  auto lock = replog::DirectoryLock::take(options.directory);
  if (!lock) return std::move(lock).error();
  auto begun = forming::begin(std::move(options), formation, how.advertise);
  if (!begun) return std::move(begun).error();
  auto impl = std::make_shared<Impl>(host, std::move(begun->options), *std::move(lock));
  if (!begun->note_problem.empty()) {
    host.logger().with_part("forming").warning("goes on without its note", "why",
                                               begun->note_problem);
  }
  if (!begun->expect) {
    impl->lock.reset();
    return Forming(std::move(impl));
  }
  Formation::Expect& expect = *begun->expect;
  impl->founders = expect.founders;
  forming::DriverOptions driver{.directory = impl->options.directory,
                                .core = {.endpoint = begun->endpoint,
                                         .founders = expect.founders,
                                         .life = host.random_seed() | 1,
                                         .seed = host.random_seed()},
                                .discovery = std::move(expect.discovery),
                                .secret = std::move(expect.secret),
                                .on_status = {}};
  if (how.on_status) {
    driver.on_status = [weak = std::weak_ptr(impl),
                        tell = std::move(how.on_status)](const FormingStatus& now) {
      if (!weak.expired()) tell(now);
    };
  }
  Result<void> listening;
  runtime::run_on_node(host, [&] {
    auto listener = host.transport().listen(impl->options.listen);
    if (!listener) {
      listening = std::move(listener).error();
      return;
    }
    impl->listener = *listener;
    impl->driver = std::make_unique<forming::Driver>(host, *listener, std::move(driver),
                                                     std::move(begun->note));
  });
  if (!listening) return std::move(listening).error();
  return Forming(std::move(impl));
}

FormingStatus Forming::status() const {
  FormingStatus status{.stage = FormingStatus::Stage::formed,
                       .expected = impl_->founders,
                       .seen = impl_->founders,
                       .missing = {},
                       .advice = {}};
  runtime::run_on_node(impl_->host, [&] {
    if (impl_->driver) status = impl_->driver->status();
  });
  return status;
}

Op<LogOptions> Forming::finish(const CallOptions& options) {
  if (impl_->host.is_forked()) return Op<LogOptions>::ready(runtime::forked_error());
  Promise<LogOptions> promise(impl_->host.delivery());
  auto op = promise.op();
  impl_->host.post([weak = std::weak_ptr(impl_), options, promise = std::move(promise)]() mutable {
    auto impl = weak.lock();
    if (!impl) return;
    if (!impl->driver) return promise.complete(impl->options);
    Promise<forming::Note> noted;
    // The callback posts its work, because it must not run inside the driver's own call.
    noted.op().then([weak, promise = std::move(promise)](Result<forming::Note> note) mutable {
      auto self = weak.lock();
      if (!note || !self) {
        return promise.complete(note ? Error{Errc::closed, "forming was given up"}
                                     : std::move(note).error());
      }
      self->host.post([weak, note = *std::move(note), promise = std::move(promise)]() mutable {
        auto again = weak.lock();
        if (!again) return;
        if (again->driver) {
          again->end();
          again->options = forming::complete(std::move(again->options), note);
        }
        promise.complete(again->options);
      });
    });
    impl->driver->finish(std::move(noted), options);
  });
  return op;
}

}  // namespace cluster

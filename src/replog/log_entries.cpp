// Implements `Log::Entries`.
#include <memory>
#include <utility>

#include "replog/log_impl.hpp"

namespace cluster {

struct Log::Entries::Impl {
  ~Impl() {
    const auto home = log.lock();
    if (home) home->on_driver([at = cursor](replog::Driver& driver) { driver.close_entries(at); });
  }

  std::weak_ptr<Log::Impl> log;
  replog::EntryCursor cursor;
};

Log::Entries Log::entries(Position from) {
  auto reader = std::make_shared<Entries::Impl>();
  reader->log = impl_;
  reader->cursor = std::make_shared<Position>(from ? from : Position(1));
  return Entries(std::move(reader));
}

Log::Entries::Entries(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

Op<std::vector<Entry>> Log::Entries::next(const CallOptions& options) {
  const auto home = impl_ ? impl_->log.lock() : nullptr;
  if (!home) return Op<std::vector<Entry>>::ready(Error{Errc::closed, "the log was closed"});
  return home->call<std::vector<Entry>>(options, &replog::Driver::next_entries, impl_->cursor);
}

}  // namespace cluster

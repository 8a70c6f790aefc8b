// Implements the proposals and queries of `Log`.
#include <optional>
#include <string>
#include <utility>

#include "replog/log_impl.hpp"

namespace cluster {

Op<Bytes> Log::propose(Bytes command, const CallOptions& options) {
  return impl_->propose(std::move(command), std::nullopt, options);
}

Op<Bytes> Log::propose_once(std::string key, Bytes command, const CallOptions& options) {
  const auto digests = replog::make_command_key(key, command.view());
  if (!digests) return Op<Bytes>::ready(digests.error());
  return impl_->propose(std::move(command), *digests, options);
}

Op<Bytes> Log::query(Bytes request, const CallOptions& options) {
  return impl_->call<Bytes>(options, &replog::Driver::query, std::move(request));
}

Op<Bytes> Log::Impl::propose(Bytes command, const std::optional<replog::CommandKey>& key,
                             const CallOptions& with) {
  if (auto refused = refusal()) return Op<Bytes>::ready(*std::move(refused));
  Promise<Bytes> promise(host.delivery());
  Op<Bytes> op = promise.op();
  if (const std::size_t limit = options.entry_size_max; command.size() > limit) {
    promise.complete(replog::command_too_large(command.size(), limit));
    return op;
  }
  const auto verb = pack(command) == replog::Kind::packed ? replog::SessionVerb::packed_command
                                                          : replog::SessionVerb::command;
  if (proposals.push({std::move(command), verb, std::move(promise), with, key})) {
    host.post_gathered([weak = weak_from_this()] {
      const auto self = weak.lock();
      if (self && self->driver) self->driver->proposals().propose(self->proposals.take());
    });
  }
  return op;
}

}  // namespace cluster

// Implements `Log::propose`.
#include "replog/log_impl.hpp"

namespace cluster {

Op<Bytes> Log::propose(Bytes command, const CallOptions& options) {
  if (auto refused = impl_->refusal()) return Op<Bytes>::ready(*std::move(refused));
  Promise<Bytes> promise(impl_->host.delivery());
  Op<Bytes> op = promise.op();
  if (const std::size_t limit = impl_->options.entry_size_max; command.size() > limit) {
    promise.complete(replog::command_too_large(command.size(), limit));
    return op;
  }
  const auto verb = impl_->pack(command) == replog::Kind::packed
                        ? replog::SessionVerb::packed_command
                        : replog::SessionVerb::command;
  if (impl_->proposals.push({std::move(command), verb, std::move(promise), options})) {
    impl_->on_driver([impl = impl_.get()](replog::Driver& driver) {
      driver.proposals().propose(impl->proposals.take());
    });
  }
  return op;
}

}  // namespace cluster

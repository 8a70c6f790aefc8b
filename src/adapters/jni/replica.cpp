#include "adapters/jni/replica.hpp"

#include <utility>

#include "adapters/jni/jvm.hpp"
#include "adapters/v1client/data_folder.hpp"
#include "adapters/v1client/libprocess_settings.hpp"

namespace cluster::jni {

namespace {

constexpr std::int64_t quorum_max = 5;
constexpr std::size_t entry_size_max = 16 << 20;  // Mesos has no limit.

}  // namespace

Result<std::shared_ptr<Replica>> Replica::start(const ReplicaOptions& options) {
  if (options.quorum < 1 || options.quorum > quorum_max) {
    return Error{Errc::invalid_argument, "the quorum is " + std::to_string(options.quorum) +
                                             "; it must be from 1 to 5: 2 for 3 replicas, 3 for 5"};
  }
  auto prepared = v1client::prepare_data_folder(options.folder);
  if (!prepared) return std::move(prepared).error();
  auto certificates = v1client::read_tls_settings(v1client::own_variable);
  if (!certificates) return std::move(certificates).error();
  if (*certificates && (*certificates)->chain.empty()) {
    return Error{Errc::invalid_argument,
                 "with TLS, a replica needs a member's certificate in LIBPROCESS_SSL_CERT_FILE and "
                 "LIBPROCESS_SSL_KEY_FILE; `cluster certs member` makes one"};
  }
  auto own = v1client::read_own_address(v1client::own_variable);
  if (!own) return std::move(own).error();
  if (own->listen.port == 0) {
    auto port = v1client::keep_port(options.folder, own->listen.host);
    if (!port) return std::move(port).error();
    own->listen.port = *port;
  }
  if (own->advertise.port == 0) own->advertise.port = own->listen.port;

  RuntimeOptions runtime{.security = Insecure{}, .log_sink = &log_sink()};
  if (*certificates) runtime.security = Tls{certificate_files(**certificates)};
  std::shared_ptr<Replica> replica(new Replica(options, std::move(runtime)));
  auto begun = replica->begin(own->listen, own->advertise);
  if (!begun) return std::move(begun).error();
  return replica;
}

// Mesos' users give no secret. This one keeps the replicas of different logs apart; without TLS,
// whoever reaches their ports can change the log, as with Mesos.
Replica::Replica(const ReplicaOptions& options, RuntimeOptions runtime)
    : options_(options),
      founders_(static_cast<std::size_t>(options.quorum * 2 - 1)),
      secret_("replicas of a log of Mesos' API " + (options.place ? options.place->path : "")),
      runtime_(Runtime::threads(std::move(runtime))) {}

Replica::~Replica() {
  stop();
  if (opened_.valid()) opened_.wait();
}

Result<void> Replica::begin(const Endpoint& listen, const Endpoint& advertise) {
  Discovery discovery = Discovery::list(options_.replicas);
  if (options_.place) {
    group_ = std::make_shared<ReplicaGroup>(*options_.place, options_.zookeeper_timeout, advertise);
    discovery = Discovery::function([group = group_] { return group->replicas(); });
  }
  auto forming = Forming::start(
      runtime_, {.directory = options_.folder, .listen = listen, .entry_size_max = entry_size_max},
      founders_ == 1 ? Formation::single()
                     : Formation::expect(founders_, std::move(discovery), secret_),
      {.advertise = advertise});
  if (!forming) return std::move(forming).error();
  forming_.emplace(*std::move(forming));
  opened_ = std::async(std::launch::async, [this] { return form(); });
  return {};
}

Result<void> Replica::form() {
  auto formed = forming_->finish({.cancel = stop_.get_token()}).get();
  if (!formed) return std::move(formed).error();
  if (options_.has_keys) {
    auto keys = Registry::open(runtime_, {.log = *std::move(formed)});
    if (!keys) return std::move(keys).error();
    keys_.emplace(*std::move(keys));
  } else {
    auto log = Log::open(runtime_, *std::move(formed));
    if (!log) return std::move(log).error();
    log_.emplace(*std::move(log));
  }
  if (founders_ == 1) return {};
  auto keeper =
      MemberKeeper::start(runtime_, log(), {.policy = {.voters = founders_}, .secret = secret_});
  if (!keeper) return std::move(keeper).error();
  keeper_.emplace(*std::move(keeper));
  return {};
}

Result<void> Replica::wait_until_open(std::chrono::milliseconds timeout) {
  if (opened_.wait_for(timeout) == std::future_status::ready) return opened_.get();
  return Error{Errc::timed_out,
               "the replicas have not formed a cluster yet: " + to_string(forming_->status())};
}

}  // namespace cluster::jni

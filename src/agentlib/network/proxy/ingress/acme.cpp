#include "agentlib/network/proxy/ingress/acme.hpp"

#include <chrono>
#include <cstring>
#include <filesystem>
#include <utility>

#include "agentlib/network/proxy/ingress/lego.hpp"
#include "api/wire/acme_names.hpp"
#include "base/bytes/sha256.hpp"
#include "base/files/whole_file.hpp"
#include "base/files/worker.hpp"
#include "base/text/parse.hpp"
#include "runtime/net/tls/account_key.hpp"

namespace cluster::proxy {
namespace {

constexpr std::chrono::seconds acme_poll_interval{2};
constexpr std::chrono::milliseconds acme_step_interval{200};
// Refused requests go into the audit trail, so they are repeated rarely.
constexpr std::chrono::seconds acme_refusal_pause{60};
// Other ingresses have this long to load a new account key.
constexpr std::chrono::seconds acme_account_delay{3};
constexpr std::chrono::days stale_order_age{2};
constexpr std::chrono::days stale_certificate_age{400};
constexpr std::size_t acme_failure_size_max = 2000;
constexpr std::size_t acme_entries_max = 4000;  // Leaves room for the users' secrets.

WallTime acme_now() {
  return std::chrono::time_point_cast<WallTime::duration>(std::chrono::system_clock::now());
}

}  // namespace

Acme::Acme(AcmeOptions options, std::string directory, std::unique_ptr<AcmeStore> store,
           Logger logger)
    : options_(std::move(options)),
      directory_(std::move(directory)),
      prefix_(sha256_hex(options_.server).substr(0, 8) + "/"),
      store_(std::move(store)),
      logger_(std::move(logger)),
      thread_(agentlib::start_worker([this](const std::stop_token& stop) { run(stop); })) {}

Acme::~Acme() {
  thread_.request_stop();
  store_->cancel();
}

void Acme::want(std::set<std::string> hosts, std::string served_thumbprint,
                std::set<std::string> absent) {
  const std::lock_guard lock(mutex_);
  hosts_ = std::move(hosts);
  absent_ = std::move(absent);
  served_thumbprint_ = std::move(served_thumbprint);
}

std::string Acme::thumbprint() const {
  const std::lock_guard lock(mutex_);
  return thumbprint_;
}

void Acme::run(const std::stop_token& stop) {
  std::string logged;
  while (!stop.stop_requested()) {
    const auto done = reconcile(stop);
    // A conflict means that another ingress was faster.
    const std::string problem =
        done || done.error().code == Errc::conflict ? "" : done.error().context;
    if (std::exchange(logged, problem) != problem && !problem.empty() && !stop.stop_requested()) {
      logger_.warning("cannot share ACME certificates through the cluster's secrets", "why",
                      problem);
    }
    const Duration interval = std::exchange(has_written_, false) && done
                                  ? Duration(acme_step_interval)
                                  : acme_poll_interval;
    const bool is_refused = !done && done.error().code == Errc::permission;
    std::unique_lock lock(mutex_);
    pause_.wait_for(lock, stop, is_refused ? acme_refusal_pause : interval, [] { return false; });
  }
}

Result<void> Acme::reconcile(const std::stop_token& stop) {
  auto stored = store_issued();
  auto entries = store_->list();
  if (!entries) return entries.error();
  entries_ = *std::move(entries);
  std::erase_if(cache_,
                [this](const auto& one) { return !entries_.contains(prefix_ + one.first); });
  if (auto loaded = load_account(); !loaded) return loaded;

  std::unique_lock lock(mutex_);
  if (!hosts_) return {};
  const std::set<std::string> wanted = *hosts_;
  const std::set<std::string> absent = absent_;
  const bool answers_challenges = !thumbprint_.empty() && served_thumbprint_ == thumbprint_;
  lock.unlock();

  std::vector<AcmeHost> hosts;
  for (const std::string& name : wanted) {
    auto host = load_host(name);
    if (!host) return host.error();
    if (!absent.contains(name)) hosts.push_back(*std::move(host));
  }
  remove_unwanted(wanted);
  if (!stored) return stored;
  const auto account = entries_.find(prefix_ + "account");
  if (!answers_challenges || account == entries_.end() ||
      acme_now() < account->second.set_at + acme_account_delay)
    return {};
  const AcmeHost* next = next_order(hosts, acme_now());
  return next == nullptr ? Result<void>() : order(*next, stop);
}

Result<Acme::Cached*> Acme::fetch(const std::string& name) {
  Cached& cached = cache_[name];
  const auto entry = entries_.find(prefix_ + name);
  if (entry == entries_.end() || entry->second.revision == cached.revision) return &cached;
  auto value = store_->read(entry->first);
  if (!value && value.error().code == Errc::not_found)
    return Error{Errc::conflict, "it was just removed"};
  if (!value) return value.error();
  cached = {.revision = entry->second.revision, .value = *std::move(value)};
  return &cached;
}

Result<void> Acme::load_account() {
  const auto account = fetch("account");
  if (!account) return account.error();
  if ((*account)->revision == 0) {
    const auto key = net::make_account_key();
    if (!key) return key.error();
    has_written_ = true;
    return store_->write(prefix_ + "account", *key, 0);
  }
  const auto current = net::account_thumbprint((*account)->value);
  if (!current) return current.error();
  const std::lock_guard lock(mutex_);
  if (std::exchange(thumbprint_, *current) != *current) has_changed_ = true;
  return {};
}

Result<AcmeHost> Acme::load_host(const std::string& name) {
  const auto stored = fetch(wire::acme_certificates + name);
  if (!stored) return stored.error();
  Cached& certificate = **stored;
  if (certificate.revision != 0 && !certificate.installed) {
    if (const auto facts = net::describe_certificate(certificate.value)) {
      if (const int failed = agentlib::write_file(directory_, name + ".pem", certificate.value,
                                                  {.durable = true})) {
        return Error{Errc::storage, "cannot write " + directory_ + ": " + std::strerror(failed)};
      }
      certificate.installed = facts->validity;
      has_changed_ = true;
    }
  }
  AcmeHost host{.name = name, .certificate = certificate.installed};
  const auto attempts = fetch(wire::acme_orders + name);
  if (!attempts) return attempts.error();
  if ((*attempts)->revision == 0) return host;
  std::string_view count = (*attempts)->value;
  host.attempts = take_number<std::uint32_t>(count).value_or(0);
  host.attempted_at = entries_[prefix_ + wire::acme_orders + name].set_at;
  return host;
}

Result<void> Acme::order(const AcmeHost& host, const std::stop_token& stop) {
  if (!host.certificate && entries_.size() >= acme_entries_max) {
    return Error{Errc::overloaded, "there are 4000 ACME secrets; remove unused ones"};
  }
  has_written_ = true;
  const std::string name = wire::acme_orders + host.name;
  if (auto won =
          store_->write(prefix_ + name, std::to_string(host.attempts + 1), cache_[name].revision);
      !won)
    return won;
  auto certificate = order_certificate(options_,
                                       {.directory = directory_ + "/lego",
                                        .account_key = cache_["account"].value,
                                        .host = host.name},
                                       stop);
  if (!certificate) {
    if (stop.stop_requested()) return {};
    logger_.error("cannot get a certificate; check that port 80 of the host leads to an ingress",
                  "host", host.name, "attempt", host.attempts + 1, "why",
                  certificate.error().context);
    return store_->write(prefix_ + wire::acme_failures + host.name,
                         certificate.error().context.substr(0, acme_failure_size_max), {});
  }
  logger_.info("got a certificate", "host", host.name);
  issued_[host.name] = *std::move(certificate);
  return store_issued();
}

Result<void> Acme::store_issued() {
  for (; !issued_.empty(); issued_.erase(issued_.begin())) {
    const auto& [host, certificate] = *issued_.begin();
    if (auto done = store_->write(prefix_ + wire::acme_certificates + host, certificate, {}); !done)
      return done;
    if (const std::string failure = prefix_ + wire::acme_failures + host;
        entries_.contains(failure))
      static_cast<void>(store_->remove(failure));
    // With a wrong clock, every new certificate seems to be due. Then the backoff must continue.
    const auto facts = net::describe_certificate(certificate);
    if (facts && !needs_renewal(facts->validity, acme_now()))
      static_cast<void>(store_->remove(prefix_ + wire::acme_orders + host));
  }
  return {};
}

void Acme::remove_unwanted(const std::set<std::string>& hosts) {
  std::error_code error;
  std::filesystem::directory_iterator file(directory_, error);
  for (; !error && file != std::filesystem::directory_iterator(); file.increment(error)) {
    const std::string host = file->path().stem().string();
    if (file->path().extension() != ".pem" || hosts.contains(host)) continue;
    if (std::filesystem::remove(file->path(), error)) has_changed_ = true;
    cache_.erase(wire::acme_certificates + host);
  }
  // Ingresses of other groups want other hosts, but they rewrite their entries sooner than this.
  for (const auto& [name, entry] : entries_) {
    const auto age = acme_now() - entry.set_at;
    const bool is_stale =
        (name.starts_with(prefix_ + wire::acme_orders) && age > stale_order_age) ||
        (name.starts_with(prefix_ + wire::acme_failures) && age > stale_order_age) ||
        (name.starts_with(prefix_ + wire::acme_certificates) && age > stale_certificate_age);
    if (is_stale && !hosts.contains(name.substr(name.rfind('/') + 1)))
      static_cast<void>(store_->remove(name));
  }
}

}  // namespace cluster::proxy

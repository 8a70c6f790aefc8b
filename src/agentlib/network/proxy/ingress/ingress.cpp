#include "agentlib/network/proxy/ingress/ingress.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <utility>

#include "agentlib/network/proxy/ingress/backend_rules.hpp"
#include "agentlib/network/proxy/ingress/lego.hpp"
#include "base/files/free_port.hpp"
#include "base/files/subprocess.hpp"
#include "base/files/whole_file.hpp"
#include "base/files/worker.hpp"
#include "base/random.hpp"

namespace cluster::proxy {
namespace {

constexpr std::chrono::milliseconds haproxy_watch_interval{100};
constexpr std::chrono::milliseconds haproxy_restart_interval{1000};

bool has_route(const std::vector<IngressService>& routes, const IngressService& route) {
  return std::ranges::any_of(routes, [&](const IngressService& one) {
    return one.name == route.name && one.expose == route.expose;
  });
}

}  // namespace

Ingress::Ingress(IngressSettings settings, const Logger& logger)
    : settings_(std::move(settings)),
      logger_(logger.with_part("ingress")),
      haproxy_(settings_.directory),
      certificates_(settings_.certificates),
      acme_certificates_(settings_.acme ? settings_.directory + "/acme" : "") {}

Result<void> Ingress::take_directory() {
  const std::string& directory = settings_.directory;
  std::error_code error;
  std::filesystem::create_directories(settings_.acme ? directory + "/acme" : directory, error);
  // It will have keys and the hashes of passwords.
  if (!error) {
    std::filesystem::permissions(directory, std::filesystem::perms::owner_all, error);
  }
  if (error) return Error{Errc::storage, "cannot use " + directory + ": " + error.message()};
  struct stat state {};
  if (::stat(directory.c_str(), &state) != 0 || state.st_uid != ::geteuid()) {
    return Error{Errc::permission, directory + " belongs to another user"};
  }
  if (const int taken = lock_.take(directory + "/lock", 0600); taken == EWOULDBLOCK) {
    return Error{Errc::already_exists,
                 "another ingress uses " + directory + "; name another directory"};
  } else if (taken != 0) {
    return Error{Errc::storage, "cannot lock " + directory + "/lock: " + std::strerror(taken)};
  }
  return {};
}

Result<void> Ingress::check() {
  if (!agentlib::has_program("haproxy")) {
    return Error{Errc::unsupported, "haproxy is not installed (package haproxy)"};
  }
  if (settings_.acme) {
    if (auto valid = check_acme_options(*settings_.acme); !valid) return valid;
  } else if (settings_.places.https) {
    const auto problems = certificates_.refresh();
    if (certificates_.empty()) {
      std::string text = settings_.certificates +
                         " has no usable certificate; write each into a file NAME.pem, followed by "
                         "its chain and its key";
      for (const auto& [file, why] : problems) text += "\n" + file + ": " + why;
      return Error{Errc::invalid_argument, std::move(text)};
    }
  }
  return check_listeners();
}

Result<void> Ingress::prepare(std::unique_ptr<AcmeStore> store) {
  if (auto taken = take_directory(); !taken) return taken;
  if (auto usable = check(); !usable) return usable;
  if (!settings_.access_log.empty()) {
    auto log = AccessLog::open(settings_.access_log, logger_);
    if (!log) return log.error();
    access_log_ = *std::move(log);
  }
  if (settings_.acme)
    acme_ = std::make_unique<Acme>(*settings_.acme, settings_.directory + "/acme", std::move(store),
                                   logger_);
  supervisor_ = agentlib::start_worker([this](const std::stop_token& stop) { supervise(stop); });
  return {};
}

Result<void> Ingress::check_listeners() const {
  if (haproxy_.is_running()) return {};  // An ingress that was killed has left it.
  for (const Endpoint& place : fixed_listeners(settings_.places)) {
    const int reason = why_not_free(place.host, place.port);
    if (reason == 0) continue;
    return Error{
        reason == EACCES ? Errc::permission : Errc::address_in_use,
        "cannot listen at " + to_string(place) + ": " + listen_problem(reason, place.port)};
  }
  return {};
}

void Ingress::complain(std::string_view event, const std::string& what, const std::string& why) {
  const std::string key = what + " " + why;
  if (problems_.insert(key).second && !last_problems_.contains(key)) {
    logger_.warning(event, "what", what, "why", why);
  }
}

void Ingress::refresh_certificates() {
  for (SiteCertificates* source : {&certificates_, &acme_certificates_}) {
    for (const auto& [file, why] : source->refresh())
      complain("a certificate cannot be used", file, why);
  }
}

bool Ingress::may_open(const IngressService& service) {
  if (service.expose.tcp == 0 || service.state != RouteState::served) return true;
  const Endpoint place{.host = settings_.places.http.host, .port = service.expose.tcp};
  if (open_.contains(to_string(place))) return true;
  const int reason = why_not_free(place.host, place.port);
  if (reason == 0) return true;
  complain("a route is not fully served", service.name, listen_problem(reason, place.port));
  closed_ports_[std::to_string(place.port)] = listen_problem(reason, place.port);
  return false;
}

IngressOptions Ingress::plan_options() const {
  std::vector<std::string> certified = certificates_.hosts();
  for (std::string& host : acme_certificates_.hosts()) certified.push_back(std::move(host));
  return {.places = settings_.places,
          .certified = std::move(certified),
          .certificates = certificates_.version() + " " + acme_certificates_.version(),
          .is_root = ::geteuid() == 0,
          .trusted_proxies = settings_.trusted_proxies,
          .drain_timeout = settings_.drain_timeout,
          .has_certificates = !certificates_.empty() || !acme_certificates_.empty(),
          .acme_thumbprint = acme_ ? acme_->thumbprint() : "",
          .log_port = access_log_ ? access_log_->port() : std::uint16_t{0},
          .log_prefix = access_log_ ? access_log_->prefix() : ""};
}

Result<void> Ingress::write_files(const std::vector<IngressService>& services) const {
  if (auto done = certificates_.write(settings_.directory + "/certs"); !done) return done;
  if (auto done = acme_certificates_.write(settings_.directory + "/acme-certs"); !done) return done;
  const std::string directory = settings_.directory + "/ca";
  std::error_code ignored;
  std::filesystem::remove_all(directory, ignored);
  std::filesystem::create_directory(directory, ignored);
  for (const IngressService& service : services) {
    if (service.expose.tls_ca.empty()) continue;
    if (const int error = agentlib::write_file(directory, ca_file_of(service.expose),
                                               service.expose.tls_ca, {})) {
      return Error{Errc::storage, "cannot write " + directory + ": " + std::strerror(error)};
    }
  }
  return {};
}

Result<void> Ingress::start_password_checker() {
  if (!password_checker_) {
    auto checker = PasswordChecker::open(logger_);
    // After any other code, `publish` would blame the routes.
    if (!checker) return Error{Errc::storage, checker.error().context};
    password_checker_ = *std::move(checker);
  }
  const int error = agentlib::write_file(settings_.directory, password_script_file,
                                         password_checker_->lua_script(), {});
  if (error == 0) return {};
  return Error{Errc::storage, "cannot write " + settings_.directory + ": " + std::strerror(error)};
}

Result<void> Ingress::tell_haproxy(std::vector<IngressService>& services,
                                   const IngressOptions& options) {
  for (IngressService& service : services) {
    if (has_route(rejected_, service)) service.state = RouteState::broken;
  }
  if (is_configured_) {
    const auto commands = plan_.change(services, options);
    if (commands && haproxy_.command(*commands)) return {};
  }
  const std::string id = "ingress-" + std::to_string(system_random());
  IngressPlan next;
  if (std::ranges::any_of(services, needs_password_checker)) {
    if (auto done = start_password_checker(); !done) return done;
  }
  if (auto done = write_files(services); !done) return done;
  if (auto done = haproxy_.configure(next.configure(services, options, id), id); !done) return done;
  plan_ = std::move(next);
  is_configured_ = true;
  open_ = haproxy_.places();
  logger_.info("published services", "routes",
               std::ranges::count(services, RouteState::served, &IngressService::state));
  return {};
}

// Fails with `invalid_argument` if HAProxy has read the configuration and rejects it.
Result<void> Ingress::check_configuration(const std::vector<IngressService>& services,
                                          const IngressOptions& options) const {
  const std::string text = IngressPlan().configure(services, options, "check");
  if (const int error = agentlib::write_file(settings_.directory, "check.cfg", text, {}))
    return Error{Errc::storage, std::strerror(error)};
  const auto check =
      agentlib::Subprocess::start({.arguments = {agentlib::find_program("haproxy"), "-c", "-C",
                                                 settings_.directory, "-f", "check.cfg"},
                                   .environment = {}});
  if (!check) return check.error();
  auto done = (*check)->finish();
  if (done) return done;
  const std::string& haproxy_output = done.error().context;
  if (!haproxy_output.contains("[ALERT]")) return done;
  return Error{Errc::invalid_argument, haproxy_output};
}

// Bisects the routes to find those that HAProxy rejects. Returns true if there are any.
bool Ingress::find_rejected(const std::vector<IngressService>& services,
                            const IngressOptions& options) {
  const auto checked = check_configuration(services, options);
  if (services.empty() || checked || checked.error().code != Errc::invalid_argument) return false;
  if (services.size() == 1) {
    complain("HAProxy rejects the settings of a route", services.front().name,
             checked.error().context);
    rejected_.push_back(services.front());
    return true;
  }
  const auto middle = services.begin() + std::ssize(services) / 2;
  const bool has_found = find_rejected({services.begin(), middle}, options);
  return find_rejected({middle, services.end()}, options) || has_found;
}

void Ingress::publish() {
  last_problems_ = std::exchange(problems_, {});
  refresh_certificates();
  if (!haproxy_.is_running()) {
    if (std::exchange(is_configured_, false)) logger_.error("HAProxy has exited; restarting it");
    open_.clear();
  } else if (!is_configured_) {
    open_ = haproxy_.places();
  }
  for (const auto& [service, why] : wanted_->refused)
    complain("a route is not fully served", service, why);
  closed_ports_ = wanted_->closed_ports;
  std::vector<IngressService> services = wanted_->published;
  std::erase_if(services, [this](const IngressService& service) { return !may_open(service); });
  std::erase_if(rejected_,
                [&](const IngressService& route) { return !has_route(services, route); });
  const IngressOptions options = plan_options();
  auto done = tell_haproxy(services, options);
  if (!done && done.error().code != Errc::storage && check_configuration({}, options) &&
      find_rejected(services, options)) {
    done = tell_haproxy(services, options);
  }
  if (done) {
    if (acme_)
      acme_->want(acme_hosts(services, certificates_.hosts()), options.acme_thumbprint,
                  absent_hosts(services));
    return;
  }
  // HAProxy's own words may quote the routes of any team.
  const auto free = check_listeners();
  failure_ =
      free ? "HAProxy does not start; the log of the ingress says why" : free.error().context;
  complain("a change of the published services fails", "haproxy", done.error().context);
  // Services that were published before go on, with the instances of now.
  if (is_configured_) static_cast<void>(haproxy_.command(plan_.change_known(services)));
}

bool Ingress::apply(const wire::InstanceRows& instances) {
  const std::lock_guard lock(mutex_);
  wanted_ = choose_services(instances, settings_.places);
  publish();
  if (const auto stored = stored_.store(instances); !stored)
    complain("the routes will not survive a restart", "routes", stored.error().context);
  return false;
}

void Ingress::apply_stored() {
  const std::lock_guard lock(mutex_);
  if (!wanted_) {
    const auto routes = stored_.load();
    if (!routes) return;
    logger_.warning("no leader responds, so the routes from before the restart are served");
    wanted_ = choose_services(*routes, settings_.places);
  }
  publish();
}

bool Ingress::is_listening() {
  const std::lock_guard lock(mutex_);
  return is_configured_;
}

void Ingress::add_problems(wire::IngressReport& report) {
  const std::lock_guard lock(mutex_);
  if (!is_configured_) report.problem = failure_;
  report.closed_ports = closed_ports_;
}

void Ingress::supervise(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (!stop.stop_requested()) {
    const bool is_due = wanted_ && ((acme_ && acme_->take_change()) || !haproxy_.is_running());
    if (is_due) publish();
    pause_.wait_for(lock, stop,
                    is_due && !is_configured_ ? haproxy_restart_interval : haproxy_watch_interval,
                    [] { return false; });
  }
}

void Ingress::stop() {
  supervisor_ = {};
  acme_.reset();
  haproxy_.stop();
}

}  // namespace cluster::proxy

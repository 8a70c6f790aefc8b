#include "proxy/ingress/ingress.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

#include "agentlib/files/subprocess.hpp"
#include "base/random.hpp"
#include "proxy/free_port.hpp"

namespace cluster::proxy {

Ingress::Ingress(IngressSettings settings, const Logger& logger)
    : settings_(std::move(settings)),
      logger_(logger.with_part("ingress")),
      haproxy_(settings_.directory),
      certificates_(settings_.certificates) {}

Result<void> Ingress::prepare() {
  const std::string& directory = settings_.directory;
  std::error_code error;
  std::filesystem::create_directories(directory, error);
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
                 "another entrance uses " + directory + "; name another directory"};
  } else if (taken != 0) {
    return Error{Errc::storage, "cannot lock " + directory + "/lock: " + std::strerror(taken)};
  }
  if (!agentlib::has_program("haproxy")) {
    return Error{Errc::unsupported, "haproxy is not installed (package haproxy)"};
  }
  if (settings_.places.https) {
    const auto problems = certificates_.refresh();
    if (certificates_.empty()) {
      std::string text = settings_.certificates +
                         " has no usable certificate; write each into a file NAME.pem, followed by "
                         "its chain and its key";
      for (const auto& [file, why] : problems) text += "\n" + file + ": " + why;
      return Error{Errc::invalid_argument, std::move(text)};
    }
  }
  if (haproxy_.is_running()) return {};  // An entrance that was killed has left it.
  std::vector<Endpoint> places{settings_.places.http};
  if (settings_.places.https) places.push_back(*settings_.places.https);
  for (const Endpoint& place : places) {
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
  if (!settings_.places.https) return;
  for (const auto& [file, why] : certificates_.refresh()) {
    complain("a certificate cannot be used", file, why);
  }
}

bool Ingress::may_open(const IngressService& service) {
  if (service.expose.tcp == 0) return true;
  const Endpoint place{.host = settings_.places.http.host, .port = service.expose.tcp};
  if (open_.contains(to_string(place))) return true;
  const int reason = why_not_free(place.host, place.port);
  if (reason == 0) return true;
  complain("a service is not published here", service.name, listen_problem(reason, place.port));
  return false;
}

void Ingress::tell_haproxy(const std::vector<IngressService>& services) {
  const IngressOptions options{.places = settings_.places,
                               .certified = certificates_.hosts(),
                               .certificates = certificates_.version(),
                               .is_root = ::geteuid() == 0};
  if (is_configured_) {
    const auto commands = plan_.change(services, options);
    if (commands && haproxy_.command(*commands)) return;
  }
  const std::string id = "ingress-" + std::to_string(system_random());
  IngressPlan next;
  const std::string configuration = next.configure(services, options, id);
  auto done =
      settings_.places.https ? certificates_.write(settings_.directory + "/certs") : Result<void>();
  if (done) done = haproxy_.configure(configuration, id);
  if (done) {
    plan_ = std::move(next);
    is_configured_ = true;
    open_ = haproxy_.places();
    logger_.info("published services", "services", services.size());
    return;
  }
  complain("a change of the published services fails", "haproxy", done.error().context);
  // Services that were published before go on, with the instances of now.
  if (is_configured_) static_cast<void>(haproxy_.command(plan_.change_known(services)));
}

bool Ingress::apply(const wire::InstanceRows& instances) {
  last_problems_ = std::exchange(problems_, {});
  if (instances.exposed.empty() && !instances.rows.empty()) {
    complain("no news of published services", "the leading master", "its version is too old");
    return false;
  }
  refresh_certificates();
  if (!haproxy_.is_running()) {
    is_configured_ = false;
    open_.clear();
  } else if (!is_configured_) {
    open_ = haproxy_.places();
  }
  IngressServices services = choose_services(instances, settings_.places);
  for (const auto& [service, why] : services.refused) {
    complain("a service is not published here", service, why);
  }
  std::erase_if(services.published,
                [this](const IngressService& service) { return !may_open(service); });
  tell_haproxy(services.published);
  return false;
}

void Ingress::stop() { haproxy_.stop(); }

}  // namespace cluster::proxy

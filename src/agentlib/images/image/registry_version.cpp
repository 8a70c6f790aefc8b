#include "agentlib/images/image/registry_version.hpp"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <utility>
#include <vector>

#include "agentlib/files/web_request.hpp"
#include "api/images/image_codec.hpp"
#include "base/files/whole_file.hpp"
#include "base/text/url_encoding.hpp"

namespace cluster::agentlib {

namespace {

constexpr const char* manifest_types =
    "Accept: application/vnd.oci.image.index.v1+json, "
    "application/vnd.docker.distribution.manifest.list.v2+json, "
    "application/vnd.oci.image.manifest.v1+json, "
    "application/vnd.docker.distribution.manifest.v2+json";

// True if the operator has replaced registries by others, or forbidden some: skopeo knows the
// rules.
bool has_registry_rules() {
  std::vector<std::string> files{"/etc/containers/registries.conf"};
  std::error_code error;
  for (std::filesystem::directory_iterator at("/etc/containers/registries.conf.d", error), last;
       !error && at != last; at.increment(error)) {
    files.push_back(at->path().string());
  }
  return std::ranges::any_of(files, [](const std::string& file) {
    const std::string text = "\n" + read_file(file).value_or(std::string());
    return text.find("\n[[registry") != std::string::npos;
  });
}

class VersionQuestion {
 public:
  VersionQuestion(const ImageName& name, const RegistryAccess& access,
                  const std::stop_token& cancel)
      : name_(name),
        access_(access),
        cancel_(cancel),
        credentials_(find_credentials(
            access.auth_file.empty() ? "" : read_file(access.auth_file).value_or(""), name)) {}

  std::string ask(const std::string& scheme) {
    const std::string host = name_.host == "docker.io" ? "registry-1.docker.io" : name_.host;
    net::WebRequest request =
        request_for(scheme + "://" + host + "/v2/" + name_.path + "/manifests/" + name_.tag);
    request.wants_only_head = true;
    request.headers = {manifest_types};
    net::WebAnswer answer = send(request);
    if (answer.status == 401) {
      authorize(request, challenge_of(answer));
      answer = send(request);
    }
    const std::string digest(answer.header("docker-content-digest"));
    return answer.status == 200 && is_digest(digest) ? digest : std::string();
  }

 private:
  // Returns an empty answer if there is none.
  net::WebAnswer send(net::WebRequest request) const {
    block_ranges(request, access_.blocked_ranges);
    request.checks_certificate = !access_.may_lack_tls;
    request.connect_time_max = std::chrono::seconds(5);
    request.time_max = std::chrono::seconds(15);
    auto answer = net::send(std::move(request), cancel_);
    return answer ? *std::move(answer) : net::WebAnswer{};
  }

  // A registry that offers several ways names each in a header of its own.
  static RegistryChallenge challenge_of(const net::WebAnswer& answer) {
    RegistryChallenge challenge;
    for (const auto& [name, value] : answer.headers) {
      if (name != "www-authenticate" || challenge.scheme == "bearer") continue;
      challenge = decode_challenge(value);
    }
    return challenge;
  }

  void add_credentials(net::WebRequest& request) const {
    const std::size_t colon = credentials_.find(':');
    request.user = credentials_.substr(0, colon);
    if (colon != std::string::npos) request.password = credentials_.substr(colon + 1);
  }

  // Adds what the registry has asked for. Many registries want a token, which another server gives
  // to everybody for public images.
  void authorize(net::WebRequest& request, const RegistryChallenge& challenge) const {
    if (challenge.scheme != "bearer") return add_credentials(request);
    const bool is_protected = challenge.realm.starts_with("https://") || access_.may_lack_tls;
    if (!is_protected) return;
    const char* separator = challenge.realm.find('?') == std::string::npos ? "?" : "&";
    net::WebRequest question =
        request_for(challenge.realm + separator + "service=" + url_encoded(challenge.service) +
                    "&scope=" + url_encoded(challenge.scope));
    add_credentials(question);
    request.bearer = decode_registry_token(send(question).body);
  }

  const ImageName& name_;
  const RegistryAccess& access_;
  const std::stop_token& cancel_;
  const std::string credentials_;  // "user:password"
};

}  // namespace

std::string ask_version(const ImageName& name, const RegistryAccess& access,
                        const std::stop_token& cancel) {
  if (!name.is_remote() || !name.digest.empty() || has_registry_rules()) return {};
  VersionQuestion question(name, access, cancel);
  std::string digest = question.ask("https");
  if (digest.empty() && access.may_lack_tls && !cancel.stop_requested()) {
    digest = question.ask("http");
  }
  return digest;
}

}  // namespace cluster::agentlib

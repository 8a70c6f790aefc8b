#include "api/images/image_name.hpp"

#include <algorithm>

#include "base/text/parse.hpp"

namespace cluster::agentlib {

namespace {

constexpr std::string_view lowercase_digits = "abcdefghijklmnopqrstuvwxyz0123456789";

bool consists_of(std::string_view text, std::string_view allowed) {
  return !text.empty() && text.find_first_not_of(allowed) == std::string_view::npos;
}

bool is_tag(std::string_view text) {
  std::string allowed(lowercase_digits);
  allowed += "ABCDEFGHIJKLMNOPQRSTUVWXYZ_.-";
  return text.size() <= 128 && consists_of(text, allowed) && text[0] != '.' && text[0] != '-';
}

bool is_repository(std::string_view text) {
  const std::string allowed = std::string(lowercase_digits) + "._-";
  return std::ranges::all_of(split(text, "/"), [&](std::string_view part) {
    return consists_of(part, allowed) && consists_of(part.substr(0, 1), lowercase_digits);
  });
}

bool is_host(std::string_view text) {
  std::string_view port;
  if (text.starts_with('[')) {  // IPv6
    const std::size_t end = text.find(']');
    if (end == std::string_view::npos) return false;
    if (!consists_of(text.substr(1, end - 1), "0123456789abcdefABCDEF:.")) return false;
    port = text.substr(end + 1);
  } else {
    std::string allowed(lowercase_digits);
    allowed += "ABCDEFGHIJKLMNOPQRSTUVWXYZ.-";
    const std::size_t colon = std::min(text.find(':'), text.size());
    if (!consists_of(text.substr(0, colon), allowed)) return false;
    if (text[0] == '-' || text[0] == '.') return false;
    port = text.substr(colon);
  }
  return port.empty() || (port[0] == ':' && consists_of(port.substr(1), "0123456789"));
}

Error bad_name(std::string_view text, std::string why) {
  return {Errc::invalid_argument,
          "the image name \"" + std::string(text.substr(0, 200)) + "\" " + std::move(why)};
}

// Splits "PATH:tag". The path begins with /.
Result<ImageName> parse_local(std::string_view text, std::string_view transport,
                              std::string_view rest) {
  const std::size_t colon = rest.find(':');
  ImageName name{.transport = std::string(transport), .path = std::string(rest.substr(0, colon))};
  if (colon != std::string_view::npos) name.tag = std::string(rest.substr(colon + 1));
  if (name.path.ends_with("@sha256")) {
    return bad_name(text,
                    "has a digest, which only images of registries can have; name the tag: "
                    "\"oci:/DIR:tag\"");
  }
  if (!name.path.starts_with('/')) {
    return bad_name(text,
                    "needs a path that begins with /: a file or directory on the agent's "
                    "machine");
  }
  const bool is_printable = std::all_of(text.begin(), text.end(), [](char c) {
    return static_cast<unsigned char>(c) >= ' ' && c != 0x7f;
  });
  if (!is_printable) return bad_name(text, "has control characters");
  return name;
}

}  // namespace

bool is_loopback(std::string_view host) {
  if (host.starts_with("[::1]")) return true;
  const std::string_view name = host.substr(0, host.find(':'));
  return name == "localhost" || (name.starts_with("127.") && consists_of(name, "0123456789."));
}

Result<ImageName> parse_image_name(std::string_view text, std::string_view default_registry) {
  if (text.size() > image_name_length_max) return bad_name(text, "is too long");
  for (std::string_view transport : {"oci", "docker-archive", "oci-archive"}) {
    if (text.starts_with(transport) && text.substr(transport.size()).starts_with(':')) {
      return parse_local(text, transport, text.substr(transport.size() + 1));
    }
  }
  std::string_view rest = text;
  constexpr std::string_view docker = "docker://";
  if (rest.starts_with(docker)) rest.remove_prefix(docker.size());
  if (rest.find("://") != std::string_view::npos) {
    return bad_name(text,
                    "has an unknown beginning; use \"name:tag\", \"docker://host/name:tag\", "
                    "\"oci:/DIR:tag\" or \"docker-archive:/FILE\"");
  }

  ImageName name{.transport = "docker"};
  if (const std::size_t at = rest.find('@'); at != std::string_view::npos) {
    name.digest = std::string(rest.substr(at + 1));
    rest = rest.substr(0, at);
    if (!is_digest(name.digest)) {
      return bad_name(text, "needs \"sha256:\" and 64 digits (0-9, a-f) after the @");
    }
  }
  const std::size_t slash = rest.find('/');
  const std::string_view first = rest.substr(0, slash);
  const bool has_host =
      slash != std::string_view::npos &&
      (first.find_first_of(".:") != std::string_view::npos || first == "localhost");
  if (has_host) {
    name.host = std::string(first);
    rest.remove_prefix(slash + 1);
  }
  if (const std::size_t colon = rest.find(':'); colon != std::string_view::npos) {
    name.tag = std::string(rest.substr(colon + 1));
    rest = rest.substr(0, colon);
    if (!is_tag(name.tag)) {
      return bad_name(text, "has an invalid tag: up to 128 letters, digits, '_', '.' and '-'");
    }
  }
  name.path = std::string(rest);
  if (!has_host) {
    const std::size_t end = default_registry.find('/');
    name.host = std::string(default_registry.substr(0, end));
    if (end != std::string_view::npos) {
      name.path = std::string(default_registry.substr(end + 1)) + "/" + name.path;
    }
  }
  if (!is_host(name.host))
    return bad_name(text, "has no valid registry: use \"host\" or \"host:port\"");
  if (!is_repository(name.path)) {
    return bad_name(text,
                    "is invalid: a name has lower-case letters, digits, '.', '_' and '-', "
                    "and parts that are separated by '/'");
  }
  if (name.host == "docker.io" && name.path.find('/') == std::string::npos) {
    name.path = "library/" + name.path;
  }
  if (name.tag.empty() && name.digest.empty()) name.tag = "latest";
  return name;
}

std::string to_string(const ImageName& name) {
  if (!name.is_remote()) {
    return name.transport + ":" + name.path + (name.tag.empty() ? "" : ":" + name.tag);
  }
  // A digest is exact, and skopeo refuses both together.
  const std::string version = name.digest.empty() ? ":" + name.tag : "@" + name.digest;
  return "docker://" + name.host + "/" + name.path + version;
}

}  // namespace cluster::agentlib

#include "cluster/certificates.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include "cluster/text.hpp"
#include "runtime/net/text_file.hpp"
#include "runtime/net/tls/certificates.hpp"
#include "runtime/net/tls/secret_keys.hpp"

namespace cluster {
namespace {

namespace fs = std::filesystem;
using Days = CertificateAuthority::Days;

constexpr mode_t owner_only = 0600;
constexpr mode_t open_to_all = 0644;

Error system_error(const std::string& what) {
  Errc code = errno == EEXIST   ? Errc::already_exists
              : errno == ENOENT ? Errc::not_found
              : errno == EACCES ? Errc::permission
                                : Errc::failed;
  return Error{code, what + ": " + std::strerror(errno)};
}

Result<void> write_new(const std::string& path, const std::string& text, mode_t mode) {
  int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
  if (file < 0) return system_error("cannot write " + path);
  bool is_written = ::write(file, text.data(), text.size()) == static_cast<ssize_t>(text.size());
  Error failure = system_error("cannot write " + path);
  if (::close(file) == 0 && is_written) return {};
  ::unlink(path.c_str());
  return failure;
}

Result<void> make_directory(const std::string& directory) {
  std::error_code failure;
  fs::create_directories(directory, failure);
  if (!failure) return {};
  return Error{Errc::permission, fmt::format("cannot create {}: {}", directory, failure.message())};
}

WallTime certificate_time() {
  return std::chrono::floor<WallTime::duration>(std::chrono::system_clock::now());
}

// Allows for small differences between the machines' clocks.
net::Validity from_now(Days valid) {
  return {.begin = certificate_time() - std::chrono::hours(1), .end = certificate_time() + valid};
}

Result<net::KeyAndCertificate> read_authority(const std::string& directory) {
  auto certificate = net::read_file(directory + "/ca.pem");
  auto key = net::read_file(directory + "/ca.key");
  if (!certificate || !key) {
    const Error& why = certificate ? key.error() : certificate.error();
    return Error{why.code,
                 fmt::format("no authority in {0} ({1}); `cluster certs init {0}` makes one",
                             directory, why.context)};
  }
  return net::KeyAndCertificate{.certificate = *std::move(certificate), .key = *std::move(key)};
}

std::string folder_name_of(const CertificateOwner& owner) {
  switch (owner.kind) {
    case CertificateOwner::Kind::member: return "member-" + owner.name;
    case CertificateOwner::Kind::agent: return "agent-" + owner.name;
    case CertificateOwner::Kind::client: break;
  }
  return "client-" + owner.name;
}

std::string uri_of(const CertificateOwner& owner) {
  std::string name = folder_name_of(owner);
  name[name.find('-')] = ':';
  return "cluster:" + name;
}

bool is_good(const net::Validity& validity, Days soon) {
  return validity.begin <= certificate_time() && validity.end >= certificate_time() + soon;
}

bool has_good_authority(const std::string& directory, Days soon) {
  auto authority = read_authority(directory);
  auto facts = authority ? net::describe_certificate(authority->certificate)
                         : Result<net::CertificateFacts>(authority.error());
  if (!facts || !is_good(facts->validity, soon)) return false;
  return net::check_certificates({.chain = authority->certificate,
                                  .key = authority->key,
                                  .authorities = authority->certificate})
      .has_value();
}

// True if the folder is complete, its certificate was issued by the authority in `directory`, and
// the certificate is valid for `hosts` until at least `soon` from now.
bool has_good_certificate(const std::string& directory, const std::string& folder,
                          const std::vector<std::string>& hosts, Days soon) {
  const CertificateFiles files = certificates_in(folder);
  auto chain = net::read_file(files.chain);
  auto key = net::read_file(files.key);
  auto authorities = net::read_file(files.authorities);
  auto own = net::read_file(directory + "/ca.pem");
  if (!chain || !key || !authorities || !own || *authorities != *own) return false;
  auto facts = net::describe_certificate(*chain);
  if (!facts || !is_good(facts->validity, soon)) return false;
  for (const std::string& host : hosts) {
    if (std::ranges::find(facts->names, host) == facts->names.end()) return false;
  }
  return net::check_certificates({.chain = *chain, .key = *key, .authorities = *authorities})
      .has_value();
}

Result<void> check_days(Days valid) {
  if (valid >= Days(1) && valid <= Days(36'500)) return {};
  return Error{Errc::invalid_argument,
               fmt::format("a certificate is valid for 1 to 36500 days, not {}", valid.count())};
}

bool file_exists(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }

Result<std::string> issue_certificate(const std::string& directory, const CertificateOwner& owner,
                                      Days valid, bool replaces) {
  if (auto checked = check_days(valid); !checked) return checked.error();
  if (owner.name.find('/') != std::string::npos) {
    return Error{Errc::invalid_argument, "'" + owner.name + "' is no name: it must not contain /"};
  }
  if (owner.kind == CertificateOwner::Kind::member &&
      !parse_whole_number(owner.name, 1, UINT64_MAX)) {
    return Error{Errc::invalid_argument, "a member's name is its number, not '" + owner.name + "'"};
  }
  auto authority = read_authority(directory);
  if (!authority) return std::move(authority).error();
  auto about = net::describe_certificate(authority->certificate);
  if (!about) return Error{Errc::invalid_argument, directory + "/ca.pem: " + about.error().context};
  if (!is_good(about->validity, Days(0))) {
    return Error{
        Errc::invalid_argument,
        fmt::format("{}/ca.pem is valid from {} to {}, and not now; see whether this machine's "
                    "clock is right, or make another authority with `cluster certs init`",
                    directory, utc_text(about->validity.begin), utc_text(about->validity.end))};
  }
  net::CertificateRequest request{.common_name = folder_name_of(owner),
                                  .uris = {uri_of(owner)},
                                  .hosts = owner.hosts,
                                  .serves = owner.kind != CertificateOwner::Kind::client,
                                  .validity = from_now(valid)};
  request.validity.end = std::min(request.validity.end, about->validity.end);
  auto issued = net::issue(*authority, request);
  if (!issued) return std::move(issued).error();
  std::string folder = directory + "/" + folder_name_of(owner);
  std::error_code ignored;
  if (replaces) fs::remove_all(folder, ignored);
  if (::mkdir(folder.c_str(), 0700) != 0) {
    if (errno != EEXIST) return system_error("cannot create " + folder);
    return Error{Errc::already_exists,
                 folder + " is there already; remove it first to make another"};
  }
  CertificateFiles files = certificates_in(folder);
  for (const auto& written : {write_new(files.key, issued->key, owner_only),
                              write_new(files.chain, issued->certificate, open_to_all),
                              write_new(files.authorities, authority->certificate, open_to_all)}) {
    if (!written) return written.error();
  }
  const std::string key = secrets_key_in(directory);
  if (owner.kind != CertificateOwner::Kind::member || !file_exists(key)) return folder;
  auto copied = net::read_file(key);
  auto written = copied ? write_new(secrets_key_in(folder), *copied, owner_only)
                        : Result<void>(std::move(copied).error());
  return written ? Result<std::string>(folder) : Result<std::string>(written.error());
}

}  // namespace

CertificateFiles certificates_in(const std::string& folder) {
  return {
      .chain = folder + "/cert.pem", .key = folder + "/key.pem", .authorities = folder + "/ca.pem"};
}

std::string secrets_key_in(const std::string& directory) { return directory + "/secrets.key"; }

Result<void> ensure_secrets_key(const std::string& directory) {
  const std::string path = secrets_key_in(directory);
  if (file_exists(path)) return {};
  if (auto made = make_directory(directory); !made) return made;
  auto key = net::make_secret_key();
  return key ? write_new(path, *key, owner_only) : Result<void>(std::move(key).error());
}

Result<void> CertificateAuthority::create(Days valid) const {
  if (auto checked = check_days(valid); !checked) return checked;
  if (auto made = make_directory(directory_); !made) return made;
  for (const char* name : {"/ca.pem", "/ca.key"}) {
    if (!file_exists(directory_ + name)) continue;
    return Error{Errc::already_exists, directory_ + name +
                                           " is there already; what it certified would be void "
                                           "with another. Choose another directory"};
  }
  auto made = net::make_authority(
      "cluster " + std::to_string(certificate_time().time_since_epoch().count()), from_now(valid));
  if (!made) return std::move(made).error();
  if (auto written = write_new(directory_ + "/ca.key", made->key, owner_only); !written)
    return written;
  return write_new(directory_ + "/ca.pem", made->certificate, open_to_all);
}

Result<void> CertificateAuthority::replace_if_invalid(Days valid, Days margin) const {
  if (auto checked = check_days(valid); !checked) return checked;
  if (has_good_authority(directory_, margin)) return {};
  for (const char* name : {"/ca.pem", "/ca.key"}) ::unlink((directory_ + name).c_str());
  return create(valid);
}

Result<std::string> CertificateAuthority::issue(const CertificateOwner& owner, Days valid) const {
  return issue_certificate(directory_, owner, valid, /*replaces=*/false);
}

Result<std::string> CertificateAuthority::ensure_issued(const CertificateOwner& owner, Days valid,
                                                        Days margin) const {
  std::string folder = directory_ + "/" + folder_name_of(owner);
  if (has_good_certificate(directory_, folder, owner.hosts, margin)) return folder;
  return issue_certificate(directory_, owner, valid, /*replaces=*/true);
}

Result<CertificateInfo> parse_certificate(const std::string& pem) {
  auto facts = net::describe_certificate(pem);
  if (!facts) return std::move(facts).error();
  return CertificateInfo{.common_name = std::move(facts->common_name),
                         .issuer = std::move(facts->issuer),
                         .names = std::move(facts->names),
                         .is_authority = facts->is_authority,
                         .valid_from = facts->validity.begin,
                         .valid_until = facts->validity.end};
}

Result<CertificateInfo> read_certificate(const std::string& path) {
  const auto text = net::read_file(path);
  if (!text) return text.error();
  auto info = parse_certificate(*text);
  if (!info) return Error{Errc::invalid_argument, path + ": " + info.error().context};
  return info;
}

Result<void> validate_certificates(const Certificates& certificates) {
  return net::check_certificates(certificates);
}

}  // namespace cluster

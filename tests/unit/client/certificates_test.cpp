#include "cluster/certificates.hpp"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>

#include "runtime/net/tls/certificates.hpp"
#include "tests/catch.hpp"

namespace cluster::certificates_test {
namespace {

namespace fs = std::filesystem;
using Catch::Contains;
using Days = CertificateAuthority::Days;

constexpr Days year{365};
constexpr Days soon{30};
const CertificateOwner member{.kind = CertificateOwner::Kind::member, .name = "1", .hosts = {"a"}};

WallTime in(Days days) {
  return std::chrono::floor<WallTime::duration>(std::chrono::system_clock::now()) + days;
}

std::string read(const std::string& path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

class CertificateFolder {
 public:
  CertificateFolder() {
    std::string path = fs::temp_directory_path() / "cluster-certs-XXXXXX";
    REQUIRE(::mkdtemp(path.data()) != nullptr);
    directory = path;
  }
  ~CertificateFolder() { fs::remove_all(directory); }

  // Creates an authority and a member's certificate as a machine with a wrong clock would.
  void make(Days begin, Days end) {
    auto authority = net::make_authority("test", {.begin = in(begin), .end = in(end)});
    REQUIRE(authority);
    std::ofstream(directory + "/ca.pem") << authority->certificate;
    std::ofstream(directory + "/ca.key") << authority->key;
    auto issued = net::issue(*authority, {.common_name = "member-1",
                                          .uris = {"cluster:member:1"},
                                          .hosts = {"a"},
                                          .validity = {.begin = in(begin), .end = in(end)}});
    REQUIRE(issued);
    fs::create_directories(directory + "/member-1");
    std::ofstream(directory + "/member-1/cert.pem") << issued->certificate;
    std::ofstream(directory + "/member-1/key.pem") << issued->key;
    std::ofstream(directory + "/member-1/ca.pem") << authority->certificate;
  }

  // Does what the start of a local cluster does.
  void ensure() {
    REQUIRE(CertificateAuthority(directory).replace_if_invalid(year, soon));
    REQUIRE(CertificateAuthority(directory).ensure_issued(member, year, soon));
  }

  std::string chain() const { return read(directory + "/member-1/cert.pem"); }
  bool is_good() const {
    auto facts = net::describe_certificate(chain());
    return facts && facts->validity.begin <= in(Days(0)) && facts->validity.end > in(soon) &&
           read(directory + "/member-1/ca.pem") == read(directory + "/ca.pem");
  }

  std::string directory;
};

}  // namespace

TEST_CASE("certificates that are good stay", "[certs]") {
  CertificateFolder certificates;
  certificates.make(Days(-1), Days(300));
  const std::string before = certificates.chain();
  certificates.ensure();
  CHECK(certificates.chain() == before);
}

TEST_CASE("certificates that end soon or are not valid yet are replaced", "[certs]") {
  for (auto [begin, end] : {std::pair{Days(2), Days(300)}, {Days(-300), Days(10)}}) {
    CertificateFolder certificates;
    certificates.make(begin, end);
    certificates.ensure();
    CHECK(certificates.is_good());
  }
}

TEST_CASE("what an interruption left of an authority or a certificate is replaced", "[certs]") {
  for (const char* lost : {"/ca.pem", "/ca.key", "/member-1/ca.pem", "/member-1/cert.pem"}) {
    CertificateFolder certificates;
    certificates.make(Days(-1), Days(300));
    fs::remove(certificates.directory + lost);
    certificates.ensure();
    CHECK(certificates.is_good());
  }
}

TEST_CASE("an authority that is not valid now certifies nobody, and says so", "[certs]") {
  CertificateFolder certificates;
  certificates.make(Days(2), Days(300));
  auto added =
      CertificateAuthority(certificates.directory).issue({.name = "me", .hosts = {}}, year);
  REQUIRE_FALSE(added);
  CHECK_THAT(added.error().context, Contains("clock"));
}

TEST_CASE("a member's folder has usable certificates and the key for secrets", "[certs]") {
  const CertificateFolder place;
  const CertificateAuthority authority(place.directory);
  REQUIRE(authority.create());
  REQUIRE(ensure_secrets_key(place.directory));

  const std::string folder = authority.issue(member).value();

  const CertificateFiles files = certificates_in(folder);
  CHECK(validate_certificates(*certificate_files(files)->certificates().value()));
  CHECK(read_certificate(files.chain).value().names ==
        std::vector<std::string>{"cluster:member:1", "a"});
  CHECK(read(secrets_key_in(folder)).size() >= 64);
  CHECK(read(secrets_key_in(folder)) == read(secrets_key_in(place.directory)));
  CHECK(authority.issue(member).error().code == Errc::already_exists);
  CHECK(authority.create().error().code == Errc::already_exists);
  CHECK(authority.issue({.name = "x/../y"}).error().code == Errc::invalid_argument);
  CHECK(authority.issue({.kind = member.kind, .name = "one"}).error().code ==
        Errc::invalid_argument);
  CHECK(authority.issue({.name = "x"}, Days(0)).error().code == Errc::invalid_argument);
}

TEST_CASE("a certificate is replaced for a new host, and kept if none can be issued", "[certs]") {
  CertificateFolder place;
  place.ensure();
  const CertificateAuthority authority(place.directory);

  REQUIRE(authority.ensure_issued({.kind = member.kind, .name = "1", .hosts = {"10.0.0.1"}}));
  fs::remove(place.directory + "/ca.key");
  CHECK_FALSE(authority.ensure_issued(member));

  CHECK(parse_certificate(place.chain()).value().names.back() == "10.0.0.1");
}

}  // namespace cluster::certificates_test

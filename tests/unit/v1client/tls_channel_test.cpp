// Requests over TLS, between the client and the server of this project.
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "adapters/v1client/http_connection.hpp"
#include "runtime/http/server.hpp"
#include "runtime/net/tls/certificates.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using namespace cluster::v1client;

namespace {

// An authority, and the files of certificates that it issued.
class TestCertificates {
 public:
  TestCertificates() {
    char name[] = "/tmp/cluster-tls-XXXXXX";
    folder_ = ::mkdtemp(name);
  }
  ~TestCertificates() { std::filesystem::remove_all(folder_); }
  TestCertificates(const TestCertificates&) = delete;

  CertificateFiles issue(const std::string& name, std::vector<std::string> hosts) const {
    const auto issued = net::issue(authority_, {.common_name = name,
                                                .uris = {"cluster:" + name},
                                                .hosts = std::move(hosts),
                                                .serves = true,
                                                .validity = validity_})
                            .value();
    const std::string path = folder_ + "/" + name;
    std::ofstream(path + ".pem") << issued.certificate;
    std::ofstream(path + ".key") << issued.key;
    std::ofstream(path + ".ca") << authority_.certificate;
    return {.chain = path + ".pem", .key = path + ".key", .authorities = path + ".ca"};
  }

 private:
  static WallTime now() {
    return std::chrono::floor<WallTime::duration>(std::chrono::system_clock::now());
  }
  const net::Validity validity_{.begin = now() - std::chrono::hours(1),
                                .end = now() + std::chrono::hours(1)};
  const net::KeyAndCertificate authority_ = net::make_authority("test", validity_).value();
  std::string folder_;
};

// Returns the body of each request.
std::unique_ptr<http::HttpServer> echo_server(const CertificateFiles& certificates) {
  auto server = http::HttpServer::start(
      {.listen = {"127.0.0.1", 0}, .tls = Tls{certificate_files(certificates)}},
      [](http::HttpRequest request, const std::shared_ptr<http::HttpReply>& reply) {
        reply->respond({.body = std::move(request.body)});
      });
  REQUIRE(server);
  return *std::move(server);
}

Deadline soon() { return std::chrono::steady_clock::now() + std::chrono::seconds(60); }

}  // namespace

TEST_CASE("large requests and responses cross TLS unchanged", "[v1client][tls]") {
  const TestCertificates certificates;
  auto server = echo_server(certificates.issue("server", {"127.0.0.1"}));
  const Interrupt interrupt;
  Dialer dialer(certificates.issue("client", {}), {});
  auto opened = HttpConnection::open(dialer, server->endpoint(), soon(), interrupt);
  REQUIRE(opened);
  CHECK((*opened)->is_ready());
  std::string body;
  for (int i = 0; i < 1'000'000; ++i) body += std::to_string(i);
  for (int request = 0; request < 2; ++request) {
    const auto head = (*opened)->post("/", {}, body, soon());
    REQUIRE(head);
    CHECK(head->status == 200);
    CHECK((*opened)->read_all(soon()).value() == body);
    CHECK((*opened)->is_ready());
  }
  server.reset();
  CHECK(!(*opened)->is_ready());
}

TEST_CASE("a server must show a certificate of its host", "[v1client][tls]") {
  const TestCertificates certificates;
  auto server = echo_server(certificates.issue("server", {"10.0.0.1"}));
  const Interrupt interrupt;
  Dialer dialer(certificates.issue("client", {}), {});
  const auto opened = HttpConnection::open(dialer, server->endpoint(), soon(), interrupt);
  REQUIRE(!opened);
  CHECK(opened.error().context.find("127.0.0.1") != std::string::npos);
}

TEST_CASE("a client without TLS learns that the server wants it", "[v1client][tls]") {
  const TestCertificates certificates;
  auto server = echo_server(certificates.issue("server", {"127.0.0.1"}));
  const Interrupt interrupt;
  Dialer dialer({}, {});
  auto opened = HttpConnection::open(dialer, server->endpoint(), soon(), interrupt);
  REQUIRE(opened);
  const auto head = (*opened)->post("/", {}, "x", soon());
  REQUIRE(head);
  CHECK(head->status == 400);
}

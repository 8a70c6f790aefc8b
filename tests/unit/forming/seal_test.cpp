// Tests the sealed session: only processes with the secret can communicate.
#include "replog/forming/seal.hpp"

#include "tests/catch.hpp"

using namespace cluster;
using namespace cluster::forming;

namespace {

const Nonce first{'a'}, second{'b'};

Bytes text(const char* what) { return Bytes(ByteView(what)); }

}  // namespace

TEST_CASE("both ends of a session that share a secret understand each other", "[forming][seal]") {
  Seal dialer("the secret", true, first, second);
  Seal acceptor("the secret", false, first, second);
  CHECK(acceptor.open(dialer.seal("one")).value() == text("one"));
  CHECK(acceptor.open(dialer.seal("two")).value() == text("two"));
  CHECK(dialer.open(acceptor.seal("three")).value() == text("three"));
}

TEST_CASE("what was sealed otherwise, elsewhere, by oneself or before is refused",
          "[forming][seal]") {
  Seal acceptor("the secret", false, first, second);
  Seal dialer("the secret", true, first, second);
  auto code = [&](const Bytes& sealed) { return acceptor.open(sealed).error().code; };
  SECTION("another secret") {
    Seal stranger("another secret", true, first, second);
    CHECK(code(stranger.seal("x")) == Errc::permission);
  }
  SECTION("another session") {
    Seal other("the secret", true, first, first);
    CHECK(code(other.seal("x")) == Errc::permission);
  }
  SECTION("its own words") {
    CHECK(code(Seal("the secret", false, first, second).seal("x")) == Errc::permission);
  }
  SECTION("said twice") {
    const Bytes once = dialer.seal("x");
    REQUIRE(acceptor.open(once));
    CHECK(code(once) == Errc::permission);
  }
  SECTION("changed on the way") {
    std::string changed(dialer.seal("x").view());
    changed.back() = 'y';
    CHECK(code(Bytes(std::move(changed))) == Errc::permission);
  }
  SECTION("more than there ever is to say: it is not even hashed") {
    const std::string much(1u << 20, 'x');
    CHECK(code(Seal("another secret", true, first, second).seal(much)) == Errc::protocol);
  }
  SECTION("not sealed") { CHECK(code(text("x")) == Errc::protocol); }
}

TEST_CASE("a refusal is understood in place of an opening and of an answer", "[forming][seal]") {
  CHECK(decode_opening(encode_refusal().view()).error().code == Errc::permission);
  Seal dialer("the secret", true, first, second);
  CHECK(dialer.open(encode_refusal()).error().code == Errc::permission);
}

// Tests the stored form of numbers.
#include "base/bytes/byte_codec.hpp"

#include "tests/catch.hpp"

TEST_CASE("numbers keep their encoding, and no part of one is accepted", "[base][byte_codec]") {
  cluster::ByteWriter out;
  out.fixed(0xf807060504030281);
  out.number(300);
  out.number(UINT64_MAX);
  REQUIRE(out.view() == "\x81\2\3\4\5\6\7\xf8\xac\2" + std::string(9, '\xff') + "\1");

  for (std::size_t size = 0; size <= out.size(); ++size) {
    cluster::ByteReader in(out.view().substr(0, size));
    CHECK(in.fixed() == (size >= 8 ? 0xf807060504030281 : 0));
    CHECK(in.number() == (size >= 10 ? 300u : 0u));
    CHECK(in.number() == (size == out.size() ? UINT64_MAX : 0));
    CHECK(in.is_sound() == (size == out.size()));
  }
}

TEST_CASE("a number of more than 64 bits is refused", "[base][byte_codec]") {
  const std::string bytes = std::string(9, '\xff') + GENERATE(as<std::string>{}, "\2", "\x81\1");
  cluster::ByteReader in(bytes);
  CHECK(in.number() == 0);
  CHECK_FALSE(in.is_sound());
}

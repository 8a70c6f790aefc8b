// Tests text files as the editors of different systems save them.
#include "cluster/text.hpp"

#include "tests/catch.hpp"

using namespace cluster;

namespace {

// Only for characters below 0x10000.
std::string utf16(std::u16string_view text, bool is_big_endian) {
  std::string bytes;
  for (char16_t unit : text) {
    const char high = static_cast<char>(unit >> 8);
    const char low = static_cast<char>(unit & 0xff);
    (bytes += is_big_endian ? high : low) += is_big_endian ? low : high;
  }
  return bytes;
}

std::string refusal_of(const std::string& bytes) {
  auto text = decode_text(bytes);
  REQUIRE_FALSE(text);
  CHECK(text.error().code == Errc::invalid_argument);
  return text.error().context;
}

}  // namespace

TEST_CASE("a text is the same in every encoding that marks itself", "[base][text_encoding]") {
  const std::string expected = "name = \"M\u00fcller \u20ac \U0001f600\"\n";
  const std::u16string text = u"name = \"M\u00fcller \u20ac \U0001f600\"\n";

  CHECK(*decode_text(expected) == expected);
  CHECK(*decode_text("\xef\xbb\xbf" + expected) == expected);
  for (bool is_big_endian : {false, true}) {
    CHECK(*decode_text(utf16(u"\ufeff" + text, is_big_endian)) == expected);
    CHECK(*decode_text(utf16(text, is_big_endian)) == expected);
  }
  CHECK(*decode_text(utf16(u"\ufeff\u20ac\uffff", false)) == "\u20ac\uffff");
  CHECK(*decode_text("a\rb\r") == "a\nb\n");
  CHECK(*decode_text("a\r\nb\r\n") == "a\r\nb\r\n");
  CHECK(decode_text("")->empty());
  CHECK(*decode_text("x") == "x");
}

TEST_CASE("a legacy code page is refused with its place and the way out", "[base][text_encoding]") {
  CHECK(refusal_of("# caf\xc3\xa9\nname = \"M\xfcller\"\n") ==
        "2:10: the byte 0xfc is not UTF-8, so the file has another encoding; save the file as "
        "UTF-8");
  CHECK(refusal_of("\x80").starts_with("1:1: the byte 0x80"));
  // Columns count characters.
  CHECK(refusal_of("\xc3\xa9\xc3\xa9\xff").starts_with("1:3: "));
}

TEST_CASE("a damaged UTF-16 file is refused", "[base][text_encoding]") {
  CHECK(refusal_of(utf16(u"\ufeffab", false) + "c").find("ends within a character") !=
        std::string::npos);
  CHECK(refusal_of(utf16(u"\ufeffa\n\xd83d", false)).starts_with("2:1: half a character"));
  CHECK(refusal_of(utf16(u"\ufeff\xde00\xd83d", true)).starts_with("1:"));
  CHECK(refusal_of(utf16(u"a\n\u20acb", true) + "c").starts_with("2:3: the UTF-16 file ends"));
  CHECK(refusal_of(utf16(u"ab\xd83d", false) + "c").starts_with("1:3: half a character"));
  CHECK(refusal_of(utf16(u"ab\xd83dxy", false)).starts_with("1:3: half a character"));
}

TEST_CASE("valid UTF-8 has no overlong forms and no surrogates", "[base][text_encoding]") {
  for (const char* right : {"", "a", "\xc3\xbc", "\xe2\x82\xac", "\xf0\x9f\x98\x80"}) {
    CHECK(is_utf8(right));
  }
  for (const char* wrong : {"\x80", "\xc0\xaf", "\xc3", "\xe0\x80\xaf", "\xed\xa0\x80",
                            "\xf0\x80\x80\xaf", "\xf4\x90\x80\x80", "\xff"}) {
    CHECK_FALSE(is_utf8(wrong));
  }
  CHECK(utf8_character_size("") == 0);
  CHECK(utf8_character_size("\xe2\x82\xac!") == 3);
}

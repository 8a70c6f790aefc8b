#include "cluster/value_codec.hpp"

#include <deque>
#include <map>
#include <set>
#include <unordered_map>
#include <vector>

#include "tests/catch.hpp"

namespace cluster::test {
namespace {

enum class Colour : std::uint8_t { red, green };

struct Everything {
  bool flag = false;
  Colour colour = Colour::red;
  std::chrono::seconds time{};
  std::string text;
  Bytes bytes;
  std::optional<double> maybe;
  std::tuple<int, std::pair<char, float>> tuple;
  std::array<short, 2> array{};
  std::vector<bool> bits;
  std::vector<std::uint32_t> numbers;
  std::deque<std::string> texts;
  std::set<int> set;
  std::map<std::string, std::vector<int>> map;
  std::unordered_map<int, int> hashed;
  CLUSTER_FIELDS(flag, colour, time, text, bytes, maybe, tuple, array, bits, numbers, texts, set,
                 map, hashed)
  friend bool operator==(const Everything&, const Everything&) = default;
};

struct Tree {
  std::vector<Tree> children;
  CLUSTER_FIELDS(children)
};

const Everything everything{true,
                            Colour::green,
                            std::chrono::seconds(-5),
                            std::string("a\0b", 3),
                            Bytes("xyz"),
                            1.5,
                            {-7, {'c', 2.5F}},
                            {1, -2},
                            {true, false},
                            {1, 2, 0xffffffff},
                            {"", "two"},
                            {3, 4},
                            {{"k", {5, 6}}},
                            {{7, 8}}};

}  // namespace

TEST_CASE("a value is decoded as it was, and no part of its bytes is a value",
          "[functions][codec]") {
  const std::string bytes = encode_value(everything);

  CHECK(decode_value<Everything>(bytes).value() == everything);
  for (std::size_t size = 0; size < bytes.size(); ++size)
    CHECK_FALSE(decode_value<Everything>(bytes.substr(0, size)));
  CHECK(decode_value<Everything>(bytes + "x").error().code == Errc::corrupt);
}

TEST_CASE("the encoding and the shapes are those that actors and keyed calls have stored",
          "[functions][codec]") {
  CHECK(encode_value(std::pair(std::string("ab"), std::vector<std::uint16_t>{258})) ==
        std::string("\x02"
                    "ab"
                    "\x01\0\0\0\0\0\0\0"
                    "\x02\x01",
                    13));
  CHECK(encode_value(Tree{{Tree{}}}) ==
        std::string("\x01\x01\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\0", 18));
  CHECK(shape_of<Everything>() ==
        "{flag:b,colour:u1,time:i8*1/1,text:s,bytes:s,maybe:?f8,tuple:(i4,(u1,f4,),),array:[2xi2],"
        "bits:[b],numbers:[u4],texts:[s],set:[i4],map:[(s,[i4],)],hashed:[(i4,i4,)],}");
}

TEST_CASE("huge counts and endless nesting are refused", "[functions][codec]") {
  const std::string huge(8, '\xff');
  std::string nested;
  for (int i = 0; i < 100'000; ++i) nested += std::string("\x01\x01\0\0\0\0\0\0\0", 9);

  CHECK_FALSE(decode_value<std::vector<double>>(huge));
  CHECK_FALSE(decode_value<std::vector<std::string>>(huge));
  CHECK_FALSE(decode_value<std::string>(huge + "\x7f"));
  CHECK_FALSE(decode_value<Tree>(nested));
}

}  // namespace cluster::test

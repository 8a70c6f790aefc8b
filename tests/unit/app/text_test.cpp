// Tests the conversion of words and numbers between people and the program.
#include "text.hpp"

#include "listing.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using namespace cluster::app;
using std::chrono::milliseconds;
using std::chrono::seconds;

TEST_CASE("durations are read and written with their units", "[app][text]") {
  CHECK(*parse_duration("500ms") == milliseconds(500));
  CHECK(*parse_duration("1.5s") == milliseconds(1500));
  CHECK(*parse_duration("2m") == seconds(120));
  CHECK(*parse_duration("1h") == seconds(3600));
  CHECK(*parse_duration("0s") == Duration{});
  for (Duration value : {Duration{}, Duration(7), Duration(milliseconds(1500)),
                         Duration(seconds(15)), Duration(seconds(7200))}) {
    CHECK(*parse_duration(to_text(value)) == value);
  }
  CHECK(to_text(seconds(15)) == "15s");
  CHECK(to_text(seconds(86400)) == "24h");  // Earlier versions know no days.
  for (const char* wrong : {"", " ", "5", "s", "-1s", "infs", "nans", "1e300h", "0x5s", "1h-5m",
                            "5M", "1h30", "5 minuts", "1:30", "1,5h", "and 5s"}) {
    INFO(wrong);
    CHECK_FALSE(parse_duration(wrong));
  }
}

TEST_CASE("durations are read as people type them", "[app][text]") {
  const std::vector<std::pair<const char*, Duration>> typed{{"1h30m", seconds(5400)},
                                                            {"1h 30m", seconds(5400)},
                                                            {"1 hour, 30 minutes", seconds(5400)},
                                                            {"5 min", seconds(300)},
                                                            {" 5 Mins\n", seconds(300)},
                                                            {"90 SECONDS", seconds(90)},
                                                            {"1d", seconds(86400)},
                                                            {"2 weeks", seconds(1209600)},
                                                            {"1.5 hrs", seconds(5400)},
                                                            {"250\u00b5s", Duration(250)},
                                                            {"0", Duration{}}};
  for (const auto& [text, duration] : typed) {
    INFO(text);
    REQUIRE(parse_duration(text));
    CHECK(*parse_duration(text) == duration);
  }
  CHECK(
      parse_duration("90").error().context ==
      "'90' has no unit at its end; write numbers with units (ms, s, min, h, d), as in 90s, 5 min "
      "or 1h30m");
}

TEST_CASE("whole numbers are decimal digits within their limits", "[app][text]") {
  CHECK(*parse_whole_number("7", 1, 9) == 7);
  CHECK(*parse_whole_number("010", 1, 99) == 10);
  CHECK(*parse_whole_number(" 12\n", 0, 99) == 12);
  CHECK(*parse_whole_number("18446744073709551615", 0, ~0ull) == ~0ull);

  auto refusal = [](const std::string& text, std::uint64_t least, std::uint64_t most) {
    auto number = parse_whole_number(text, least, most);
    return number ? "(none)" : number.error().context;
  };
  CHECK(refusal("0", 1, 10'000) == "'0' is not a whole number from 1 to 10000");
  CHECK(refusal("-1", 0, ~0ull) == "'-1' is not a whole number of at least 0");
  CHECK(refusal("18446744073709551616", 0, ~0ull) ==
        "'18446744073709551616' is too large; the most is 18446744073709551615");
  CHECK(refusal(std::string(300, '9'), 0, 5).size() < 100);
  for (const char* wrong : {"", " ", "1.5", "1e3", "0x10", "1,000", "nan", "ten", "1 2"}) {
    CHECK(refusal(wrong, 0, ~0ull) != "(none)");
  }
}

TEST_CASE("amounts are numbers that resources can have", "[app][text]") {
  CHECK(*parse_amount("0.25") == Scalar::thousandths(250));
  CHECK(*parse_amount("2") == Scalar::whole(2));
  CHECK(*parse_amount("0") == Scalar());
  CHECK(*parse_amount("1e3") == Scalar::whole(1000));

  auto refusal = [](const char* text) {
    auto amount = parse_amount(text);
    return amount ? "(none)" : amount.error().context;
  };
  CHECK(refusal("0.0001") == "'0.0001' is too small; the least is 0.001");
  CHECK(refusal("1e300") == "'1e300' is too large; the most is 100000000000");
  CHECK(refusal("0,5") == "'0,5' is not a number of at least 0; write a decimal point, as in 0.5");
  for (const char* wrong : {"", "nan", "inf", "-inf", "-1", "0x1p3", "1 GB", "two"}) {
    CHECK(refusal(wrong) != "(none)");
  }
  CHECK_FALSE(parse_amount("0", Scalar::thousandths(1)));
}

TEST_CASE("sizes are bytes with units of 1024", "[app][text]") {
  CHECK(*parse_size("4096") == 4096);
  CHECK(*parse_size("0") == 0);
  for (const char* text : {"1536k", "1.5MiB", "1.5 mb", "1536KB", "1572864b"}) {
    CHECK(*parse_size(text) == 1'572'864);
  }
  CHECK(*parse_size("2GiB") == 2ull << 30);
  for (const char* wrong : {"", "-1", "nan", "inf", "MiB", "1 XB", "1 mega", "16EiB", "1e300"}) {
    CHECK_FALSE(parse_size(wrong));
  }
}

TEST_CASE("memory is a number of MiB, or a size with its unit", "[app][text]") {
  CHECK(*parse_space("512") == Scalar::whole(512));
  CHECK(*parse_space("512M") == Scalar::whole(512));
  CHECK(*parse_space("1.5 GiB") == Scalar::whole(1536));
  CHECK(*parse_space("256K") == Scalar::thousandths(250));
  CHECK(parse_space("1,5G").error().context.ends_with("write a decimal point, as in 1.5GiB"));
  CHECK(parse_space("much").error().context.starts_with(
      "'much' is not a size; write a number of MiB, or a unit (K, M, G, T)"));
  CHECK(parse_space("1b").error().context == "'1b' is too small; the least is 0.001");
  CHECK_FALSE(parse_space("-1M"));
  CHECK_FALSE(parse_space("16", {}, Scalar::whole(8)));
}

TEST_CASE("an error whose action may have taken effect ends in words for scripts", "[app][text]") {
  CHECK(sentence_of({Errc::timed_out, "no answer", Outcome::maybe}) ==
        "no answer (may have been applied)");
  CHECK(sentence_of({Errc::timed_out, "no answer"}) == "no answer");
  CHECK(sentence_of({Errc::timed_out, ""}) == "timed out");
}

TEST_CASE("counted things have their plurals", "[app][text]") {
  CHECK(count_of(1, "process") == "1 process");
  CHECK(count_of(2, "process") == "2 processes");
  CHECK(count_of(8, "entry") == "8 entries");
  CHECK(count_of(0, "key") == "0 keys");
  CHECK(count_of(3, "more range") == "3 more ranges");
}

TEST_CASE("ages are short", "[app][text]") {
  CHECK(age_text(milliseconds(420)) == "0.4s");
  CHECK(age_text(seconds(12)) == "12s");
  CHECK(age_text(seconds(600)) == "10m");
  CHECK(age_text(seconds(3600 * 5)) == "5h");
  CHECK(age_text(seconds(86400 * 3)) == "3d");
  CHECK(age_text(seconds(-5)) == "0s");
}

TEST_CASE("cluster ids are hexadecimal and never zero", "[app][text]") {
  CHECK(to_hex(ClusterUid(0xc0ffee)) == "0000000000c0ffee");
  CHECK(*parse_cluster_uid("c0ffee") == ClusterUid(0xc0ffee));
  CHECK(*parse_cluster_uid(to_hex(ClusterUid(~0ull))) == ClusterUid(~0ull));
  for (const char* wrong : {"", "0", "xyz", "12 ", "0x1", "11112222333344445"}) {
    CHECK_FALSE(parse_cluster_uid(wrong));
  }
}

TEST_CASE("a word that is nearly right is recognised", "[app][text]") {
  CHECK(nearest("instnces", {"name", "instances"}) == "instances");
  CHECK(nearest("nmae", {"name", "mem"}) == "name");
  CHECK(nearest("elephant", {"name", "mem"}).empty());
}

TEST_CASE("texts of others cannot control the terminal", "[app][text]") {
  CHECK(for_terminal("a\x1b[2J\r\x7f"
                     "b\a") == "a [2J  b ");
  CHECK(for_terminal("a\xc2\x9b"
                     "2J") == "a\\u009b2J");  // U+009B stands for ESC [.
  CHECK(for_terminal("user\u202efdp.exe\u2066\u200f\u061c\u2028") ==
        "user\\u202efdp.exe\\u2066\\u200f\\u061c\\u2028");
  CHECK(for_terminal("two\n\tlines, \u00fcn\u00ef, \u00a0, \xff\xc2") ==
        "two\n\tlines, \u00fcn\u00ef, \u00a0, \xff\xc2");
}

TEST_CASE("tables are aligned, and what tasks say cannot garble them", "[app][listing]") {
  Listing list({{"id", "ID"}, {"hidden", ""}, {"n", "N"}, {"what", "WHAT"}});
  list.add({"long-name", "x", Cell::number(7), "a\n\x1b[31mb"});
  list.add({"b", "y", Cell::none(), "ünï\u202e"});

  CHECK(list.table() ==
        "ID         N  WHAT\n"
        "long-name  7  a  [31mb\n"
        "b          -  ünï\\u202e\n");
}

TEST_CASE("JSON has every column, with its type", "[app][listing]") {
  Listing list({{"id", "ID"}, {"n", "N"}, {"ok", ""}, {"exit", "EXIT"}});
  list.add({"a\"\xff", Cell::number(7, "seven"), Cell::truth(true), Cell::none()});

  CHECK(list.json() ==
        "[\n  {\n    \"id\": \"a\\\"\xef\xbf\xbd\",\n    \"n\": 7,\n    \"ok\": true,\n"
        "    \"exit\": null\n  }\n]\n");
  CHECK(Listing(std::vector<Column>{{"id", "ID"}}).json() == "[]\n");
}

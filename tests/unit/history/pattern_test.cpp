#include <regex.h>

#include <random>
#include <string>
#include <vector>

#include "base/text/line_pattern.hpp"
#include "base/text/text_pattern.hpp"
#include "tests/catch.hpp"

namespace cluster {
namespace {

std::string matching_lines(const std::string& expression, std::string_view text,
                           bool ignore_case = false) {
  const auto pattern = LinePattern::compile(expression, ignore_case);
  if (!pattern) return "invalid";
  std::string found;
  while (const auto line = pattern->take_match(text)) found.append(*line).push_back(';');
  return found;
}

std::string random_words(std::mt19937& random, const std::vector<std::string>& words,
                         unsigned most) {
  std::string text;
  for (auto count = random() % most + 1; count > 0; --count) text += words[random() % words.size()];
  return text;
}

TEST_CASE("a line pattern matches within single lines", "[pattern]") {
  const std::string text = "one timeout\n\nTimeout 12\nlast";
  CHECK(matching_lines("", text) == "one timeout;;Timeout 12;last;");
  CHECK(matching_lines("timeout", text) == "one timeout;");
  CHECK(matching_lines("timeout", text, true) == "one timeout;Timeout 12;");
  CHECK(matching_lines(R"(out \d+$|^la)", text) == "Timeout 12;last;");
  CHECK(matching_lines("^$", text + "\n") == ";");
  CHECK(matching_lines(R"(t\s+T)", text).empty());
  for (const char* bad : {"(", "\\", R"((a)\1)", R"(\C*)", "(.{30}){30}"})
    CHECK(matching_lines(bad, text) == "invalid");
}

TEST_CASE("nested repetitions do not stall a pattern", "[pattern]") {
  const std::string text(100'000, 'a');
  CHECK(matching_lines("(a*)*b", text).empty());
  CHECK(TextPattern("a" + std::string(60, '+')).matches(text));
}

TEST_CASE("the search for a literal part never changes which lines match", "[pattern]") {
  std::mt19937 random(1);
  std::string text;
  for (int i = 0; i < 60; ++i)
    text += random_words(random, {"abc", "ab", "c", ".", "1", "]"}, 4) + "\n";
  for (int i = 0; i < 3000; ++i) {
    const std::string expression = random_words(
        random, {"abc", "abc", "c", "*", "?", "+",   "{0,1}", "{",     "|",    "(",
                 ")",   "[",   "]", "^", ".", "\\.", "\\d",   "\\x61", "(?i)", "[:digit:]"},
        6);
    CAPTURE(expression);
    const std::string found = matching_lines(expression, text);
    if (found != "invalid") REQUIRE(found == matching_lines("(?:)" + expression, text));
  }
}

TEST_CASE("placement patterns mean what they mean in POSIX", "[pattern]") {
  std::mt19937 random(2);
  for (int i = 0; i < 5000; ++i) {
    const std::string expression = random_words(
        random, {"a",     "a",     "n",           "-",       ".",   "*",   "+",   "?",  "{2}",
                 "{,2}",  "{1,}",  "}",           "|",       "(",   ")",   "[",   "[^", "]",
                 "[a-n]", "[\\w]", "[[:alpha:]]", "[[.-.]]", "\\n", "\\w", "\\S", "\\."},
        5);
    CAPTURE(expression);
    regex_t posix;
    if (::regcomp(&posix, ("^(" + expression + ")$").c_str(), REG_EXTENDED | REG_NOSUB) != 0)
      continue;
    const TextPattern pattern(expression);
    CHECK(pattern.problem().empty());
    for (const char* text :
         {"", "a", "aa", "aaa", "n", "an", "a-", "\\", "w", "]", "a)", ".", "\xc3\xa4"}) {
      if (pattern.matches(text) != (::regexec(&posix, text, 0, nullptr, 0) == 0)) FAIL_CHECK(text);
    }
    ::regfree(&posix);
  }
  CHECK(TextPattern(R"(^([a-z]{1,63}\.){1,20}\<r\d\>$)").matches("eu.west.r7"));
  CHECK(TextPattern("a{1,9000}").matches(std::string(1500, 'a')));
}

TEST_CASE("placement patterns tell the start of a word from its end", "[pattern]") {
  CHECK(TextPattern(R"(eu-\<west\>)").matches("eu-west"));
  CHECK_FALSE(TextPattern(R"(eu\<.*)").matches("eu-west"));
  CHECK_FALSE(TextPattern(R"(.*\>west)").matches("eu-west"));
  CHECK_FALSE(TextPattern(R"(x)|\<w|(x)").matches("a"));
  CHECK(TextPattern(R"(\<a{1,9000}\>)").matches(std::string(100, 'a')));
  std::mt19937 random(3);
  for (int i = 0; i < 2000; ++i) {
    const std::string expression = random_words(
        random, {"\\<", "\\>", "\\b", "a", "-", ".", ".*", "\\w+", "[^a]?", "|", "(a|-)", "a{2}"},
        5);
    CAPTURE(expression);
    regex_t posix;
    REQUIRE(::regcomp(&posix, ("^(" + expression + ")$").c_str(), REG_EXTENDED | REG_NOSUB) == 0);
    const TextPattern pattern(expression);
    for (const char* text : {"", "a", "-", "aa", "a-", "-a", "a-a", "_1", "a\xe4"}) {
      if (pattern.matches(text) != (::regexec(&posix, text, 0, nullptr, 0) == 0)) FAIL_CHECK(text);
    }
    ::regfree(&posix);
  }
}

}  // namespace
}  // namespace cluster

// A sentence for people together with its reason for programs, and the rows that make them.
#pragma once

#include <cstddef>
#include <initializer_list>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "cluster/result.hpp"

namespace cluster::reasons {

struct Statement {
  std::string text{};  // Empty: there is nothing to report.
  TypedReason reason{};

  bool empty() const { return text.empty(); }
  // Adds a value that is not in the table's sentence, unless it is empty.
  Statement with(std::string name, std::string value) &&;
  Error as(Errc, Outcome = Outcome::not_applied) const;
};

// These add context or advice to the sentence.
Statement operator+(Statement, std::string_view after);
Statement operator+(std::string_view before, Statement);

// Returns the error with another sentence. Its code, outcome and reason stay.
Error reworded(Error, std::string context);

// A reason without a fixed sentence.
struct Name {
  std::string_view name;

  // Gives the reason to a sentence that was made elsewhere. An empty one stays empty.
  Statement of(std::string text) const;
  friend bool operator==(const TypedReason& reason, const Name& kind) {
    return reason.name == kind.name;
  }
};

// Replaces each "{name}" of the sentence by the next value.
Statement fill(Name, std::string_view sentence, std::initializer_list<std::string> values);

// A reason whose sentence has `count` values.
template <std::size_t count>
struct Kind : Name {
  consteval Kind(std::string_view its_name, std::string_view its_sentence)
      : Name{its_name}, sentence(its_sentence) {
    std::size_t places = 0;
    for (const char c : sentence) places += c == '{' ? 1 : 0;
    if (places != count) sentence_has_another_number_of_values();
  }

  template <class... Values>
  Statement operator()(const Values&... values) const {
    static_assert(sizeof...(Values) == count);
    return fill(*this, sentence, {text_of(values)...});
  }

  std::string_view sentence;

 private:
  static void sentence_has_another_number_of_values() {}

  template <class Value>
  static std::string text_of(const Value& value) {
    if constexpr (std::is_integral_v<Value>) {
      return std::to_string(value);
    } else {
      return std::string(value);
    }
  }
};

}  // namespace cluster::reasons

// Lists of a struct's members with their names. Conversions, comparisons and tests are derived from
// such a list, so that a new member is added in one place beside its struct.
//
// Messages and records list their members inside the struct:
//
//   struct GetTasks {
//     JobId job;
//     std::uint32_t limit = 1000;
//     CLUSTER_FIELDS(job | may_be_empty, limit)
//   };
//
// The library derives its encodings, the records of its bindings and its OpenAPI document from
// these lists. Programs do not need this header.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>

#include "cluster/field_lists.hpp"

namespace cluster {

template <class T>
struct Fields;  // See CLUSTER_FIELDS_OF.

// Lists the members of a struct that cannot do it itself, in the form of CLUSTER_FIELDS.
#define CLUSTER_FIELDS_OF(T, ...) \
  template <>                     \
  struct Fields<T> : T {          \
    CLUSTER_FIELDS(__VA_ARGS__)   \
  }

using field_lists::added_later;
using field_lists::any_amount;
using field_lists::FieldNote;
using field_lists::may_be_empty;
using field_lists::named;
using field_lists::NotedMember;
using field_lists::operator|;

// `Words<E>::all[n]` is the word for the value n of an enum.
template <class T>
struct Words;
template <field_lists::HasEnumWords T>
struct Words<T> : field_lists::EnumWords<T> {};

template <class T>
concept HasWords = requires {
  Words<T>::all;
};

template <HasWords T>
constexpr std::string_view word_of(T value) requires(!field_lists::HasEnumWords<T>) {
  return field_lists::word_at(Words<T>::all, value);
}

}  // namespace cluster

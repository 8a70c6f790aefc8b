// Messages about the receipts of changes (ADR 0063), on the admin lane (admin_body.hpp). Send the
// requests only after `MasterStatus::has_receipts`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "api/model/receipt_record.hpp"
#include "api/wire/admin_body.hpp"
#include "cluster/fields.hpp"

namespace cluster::wire {

inline constexpr std::size_t receipt_note_size_max = 256U << 10;
inline constexpr const char* key_is_reused =
    "this idempotency key was used for a different change; each change needs its own";

// Looks up one of the caller's idempotency keys. The response is Receipt, or a failure if another
// call has used the key.
struct GetReceipt {
  std::string key{};
  std::uint64_t call = 0;  // See `ReceiptWish`.
  CLUSTER_FIELDS(key, call)
  friend bool operator==(const GetReceipt&, const GetReceipt&) = default;
};

// Changes nothing, but leaves a receipt with the note of its guard. The first note of a key stays.
struct KeepNote {
  friend bool operator==(const KeepNote&, const KeepNote&) = default;
};

struct Receipt {
  bool is_repeated = false;    // An earlier request has used the key.
  bool is_same_call = false;   // That request had the same `ReceiptWish::call`, which is not 0.
  std::uint64_t position = 0;  // The log position of the change. 0: it is not known.
  Bytes response{};            // See `ChangeReceipt`.
  Bytes note{};
  // It is empty unless the first request wanted it and its caller could view it.
  cluster::ChangedRow row{};
  CLUSTER_FIELDS(is_repeated, is_same_call, position, response, note, row)
  friend bool operator==(const Receipt&, const Receipt&) = default;
};

// These convert a response to and from its form in a receipt.
inline Bytes pack_response(const AdminBody& response) {
  return response.is<Done>() ? Bytes() : encode(AdminMessage{.body = response});
}
inline AdminBody unpack_response(const Bytes& packed) {
  if (packed.empty()) return Done{};
  auto message = decode_admin_message(packed.view());
  if (!message) return Failure{std::move(message).error()};
  return std::move(message->body);
}

inline RequestDescriptor descriptor_of(const GetReceipt&) {
  return {.effect = only_reads(), .permission = for_everybody(), .part_of = "remove_volume"};
}

inline RequestDescriptor descriptor_of(const KeepNote&) {
  return {.effect = changes_despite_migration().unaudited("it only completes a receipt"),
          .permission = for_object(),
          .part_of = "remove_volume"};
}

// These messages, and the union members of `AdminMessage` that encode them.
using ReceiptRequests = NamedTypes<Named<"getReceipt", GetReceipt>, Named<"keepNote", KeepNote>>;
using ReceiptAnswers = NamedTypes<Named<"receipt", Receipt>>;
template <In<ReceiptRequests, ReceiptAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire

#include "client/receipts.hpp"

#include "client/jobs/waiting.hpp"

namespace cluster::calls {

Op<wire::Receipt> recall(Call call, CallKey key) {
  if (key.key.empty()) co_return wire::Receipt();
  const wire::GetReceipt get{.key = key.key, .call = key.call};
  co_return co_await call.ask<wire::Receipt>(get);
}

Op<wire::Receipt> commit(Call call, wire::AdminBody request, ChangeOptions options,
                         wire::ReceiptWish wish) {
  Op<wire::AdminBody> sent = call.send_change(std::move(request), options, std::move(wish));
  auto response = co_await sent;
  if (!response) co_return response.error();
  if (auto* receipt = response->get_if<wire::Receipt>()) co_return std::move(*receipt);
  co_return wire::Receipt{.response = wire::pack_response(*response)};
}

Op<wire::Receipt> commit_with_row(Call call, wire::AdminBody request, ChangeOptions options) {
  return commit(std::move(call), std::move(request), std::move(options), {.wants_row = true});
}

Op<wire::Receipt> keep_note(Call call, CallKey key, Bytes note) {
  const ChangeOptions options{.idempotency_key = key.key};
  const wire::ReceiptWish wish{.call = key.call, .note = std::move(note)};
  co_return co_await commit(call, wire::KeepNote(), options, wish);
}

Op<wire::Receipt> recall_note(Call call, CallKey key) {
  auto receipt = co_await recall(call, key);
  if (receipt && receipt->is_repeated && !receipt->is_same_call)
    co_return Error{Errc::invalid_argument, wire::key_is_reused};
  co_return receipt;
}

Op<std::vector<std::string>> pin_objects(Call call, CallKey key, std::vector<std::string> found) {
  if (key.key.empty()) co_return found;
  // A call that fails must leave its key free for other arguments.
  key = key.step(fmt::format("objects {:x}", key.call));
  Op<wire::Receipt> asked =
      found.empty() ? recall(call, key) : keep_note(call, key, note_of_lines(found));
  const auto receipt = co_await asked;
  if (!receipt) co_return receipt.error();
  co_return lines_of_note(receipt->note);
}

}  // namespace cluster::calls

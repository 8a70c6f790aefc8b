#include "client/json/table.hpp"

#include <type_traits>
#include <utility>

#include "client/json/public_shape.hpp"
#include "cluster/client/json.hpp"

namespace cluster::client_json {
namespace {

template <class T>
Argument make_argument() {
  return Argument(new T{}, [](void* value) { delete static_cast<T*>(value); });
}

template <class T>
void add_parameter(Method& method, const char* name = "") {
  method.parameters.push_back({name, &type_of<T>(), make_argument<T>});
}

template <class T>
T&& take(Arguments& arguments, std::size_t index) {
  return std::move(*static_cast<T*>(arguments[index].get()));
}

Method& add_method(std::vector<Method>& table, const char* name, const char* subject,
                   const char* description) {
  table.push_back({.name = name, .subject = subject, .description = description});
  return table.back();
}

// Completes the promise with the error, or else with the value. This code is shared by all types of
// results.
template <class Text>
void complete(Promise<Text>& promise, const Error* error, const Type* type, const void* value) {
  if (error != nullptr) return promise.complete(*error);
  if (type == nullptr) return promise.complete(Text("null"));
  promise.complete(value == nullptr ? Text() : Text(encode(*type, value)));
}

template <class T>
void encode_result(Op<T> op, Promise<std::string>& promise) {
  op.then([done = std::move(promise)](const Result<T>& result) mutable {
    const Type* type = nullptr;
    if constexpr (!std::is_void_v<T>) type = &type_of<T>();
    complete(done, result ? nullptr : &result.error(), type, result ? &*result : nullptr);
  });
}

template <class T>
NextValue encode_values(Stream<T> given) {
  auto stream = std::make_shared<Stream<T>>(std::move(given));
  return [stream](Promise<std::optional<std::string>>& promise) {
    stream->next().then([done = std::move(promise)](const Result<std::optional<T>>& item) mutable {
      const T* value = item && *item ? &**item : nullptr;
      complete(done, item ? nullptr : &item.error(), &type_of<T>(), value);
    });
  };
}

}  // namespace
}  // namespace cluster::client_json

#include "client/json/generated/all.inc"

namespace cluster::client_json {

const std::vector<Method>& methods() {
  static const std::vector<Method>& table = *new std::vector<Method>(make_table());
  return table;
}

}  // namespace cluster::client_json

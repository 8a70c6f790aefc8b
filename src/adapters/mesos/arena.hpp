// Creates messages in an arena, with any version of protobuf.
#pragma once

#include <google/protobuf/arena.h>

namespace cluster::mesos {

// Version 30 has no `Arena::CreateMessage`, and in version 21 `Arena::Create` would leave the parts
// of the message on the heap.
template <class Message>
Message& create_in(google::protobuf::Arena& arena) {
  return *Message::default_instance().New(&arena);
}

}  // namespace cluster::mesos

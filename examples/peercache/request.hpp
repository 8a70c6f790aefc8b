// Requests to the cache and their answers, which are also the bodies of calls between its copies.
#pragma once

#include <cluster/types.hpp>

#include <cstdint>
#include <sstream>
#include <string>

struct Item {
  std::string key;
  std::string value;
  std::uint32_t flags = 0;    // Chosen by the client.
  std::int64_t expires = 0;   // Seconds since 1970. 0: never.
  std::uint64_t version = 0;  // Grows with each change of the shard. `gets` shows it.
};

struct Request {
  enum class Verb : char {
    // Requests of clients to the owner of the shard. `swap` applies only if the item still has this
    // version.
    get = 'g',
    set = 's',
    add = 'a',
    replace = 'r',
    swap = 'w',
    erase = 'e',
    // Requests of the shard's owner to the second copy.
    take = 'T',   // Returns the whole shard if it includes all writes of the owner `item.version`.
    keep = 'K',   // Delivers the whole shard.
    put = 'P',    // The next change: stores this item,
    drop = 'D',   // or deletes the item with this key.
    check = 'C',  // Asks whether the whole shard is here.
  };
  Verb verb = Verb::get;
  std::uint32_t shard = 0;  // Only in requests to the second copy, like `token`.
  std::uint64_t token = 0;  // Identifies the owner that sends the request.
  Item item;
};

struct Answer {
  enum class Said : char {
    yes = 'y',
    missing = 'm',
    refused = 'r',      // A condition of the request does not hold.
    elsewhere = 'e',    // Not here or not now. Nothing was done.
    unreachable = 'u',  // Nothing was done, as the request did not arrive.
    unsure = '?',       // The request may have been carried out.
  };
  Said said = Said::unsure;
  Item item;

  bool is_yes() const { return said == Said::yes; }
};

std::ostream& operator<<(std::ostream&, const Item&);
std::istream& operator>>(std::istream&, Item&);
std::ostream& operator<<(std::ostream&, const Request&);
std::istream& operator>>(std::istream&, Request&);
std::ostream& operator<<(std::ostream&, const Answer&);
std::istream& operator>>(std::istream&, Answer&);

template <class T>
cluster::Bytes encode(const T& value) {
  std::ostringstream to;
  to << value;
  return cluster::Bytes(std::move(to).str());
}

template <class T>
bool decode(const cluster::Bytes& body, T& value) {
  std::istringstream from{std::string(body.view())};
  return static_cast<bool>(from >> value);
}

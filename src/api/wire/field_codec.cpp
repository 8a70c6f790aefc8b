#include "api/wire/field_codec.hpp"

#include <algorithm>
#include <atomic>
#include <cctype>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace cluster::wire {
namespace {

using Kind = Shape::Kind;
using Which = capnp::schema::Type::Which;
using Pointers = capnp::List<capnp::AnyPointer>;

std::string camel_case(std::string_view name) {
  std::string made;
  bool is_next_upper = false;
  for (const char c : name) {
    if (c != '_') made += is_next_upper ? static_cast<char>(std::toupper(c)) : c;
    is_next_upper = c == '_';
  }
  return made;
}

// Returns the size of a number in bits, or 0 for a type that is none.
unsigned bits_of(Which type) {
  switch (type) {
    case Which::BOOL: return 1;
    case Which::INT8:
    case Which::UINT8: return 8;
    case Which::INT16:
    case Which::UINT16:
    case Which::ENUM: return 16;
    case Which::INT32:
    case Which::UINT32: return 32;
    case Which::INT64:
    case Which::UINT64:
    case Which::FLOAT64: return 64;
    default: return 0;
  }
}

// Structs have their numbers in little endian.
void put_number(kj::ArrayPtr<capnp::byte> data, std::uint32_t bit, unsigned bits,
                std::uint64_t value) {
  if (bits == 1) {
    data[bit / 8] = static_cast<capnp::byte>(data[bit / 8] | (value & 1) << bit % 8);
    return;
  }
  for (unsigned i = 0; i < bits / 8; ++i) {
    data[bit / 8 + i] = static_cast<capnp::byte>(value >> 8 * i);
  }
}

// Older peers send shorter structs; then the number is 0.
std::uint64_t get_number(kj::ArrayPtr<const capnp::byte> data, std::uint32_t bit, unsigned bits) {
  if (bit + bits > 8 * data.size()) return 0;
  if (bits == 1) return data[bit / 8] >> bit % 8 & 1;
  std::uint64_t value = 0;
  for (unsigned i = 0; i < bits / 8; ++i) value |= std::uint64_t{data[bit / 8 + i]} << 8 * i;
  return value;
}

const void* at(const void* value, std::size_t offset) {
  return static_cast<const char*>(value) + offset;
}
void* at(void* value, std::size_t offset) { return static_cast<char*>(value) + offset; }

// Refuses lists of bits, as Cap'n Proto does for lists whose type it knows.
capnp::List<capnp::AnyStruct>::Reader structs_in(Decoding& decoding, capnp::AnyPointer::Reader in) {
  const auto list = in.getAs<capnp::AnyList>();
  if (list.getElementSize() != capnp::ElementSize::BIT) {
    return list.as<capnp::List<capnp::AnyStruct>>();
  }
  decoding.fail("it has a list of bits instead of structs");
  return {};
}

using ReadName = void (*)(Decoding&, capnp::Text::Reader, std::string_view what, void*);
template <class T>
void read_name(Decoding& decoding, capnp::Text::Reader text, std::string_view what, void* value) {
  *static_cast<T*>(value) = read_id<T>(decoding, text, what);
}
// Returns how to read ids that `Decoding::known` can share. Null for other types.
ReadName reader_of_known(const Shape& shape) {
  if (&shape == &shape_of<AgentId>()) return read_name<AgentId>;
  if (&shape == &shape_of<FrameworkId>()) return read_name<FrameworkId>;
  if (&shape == &shape_of<JobId>()) return read_name<JobId>;
  return nullptr;
}

}  // namespace

// How one struct is encoded.
struct FieldCodec::Plan {
  struct Slot {
    const Shape* shape = nullptr;
    std::size_t offset = 0;  // Finds the value in the C++ struct.
    std::string name{};      // In the schema.
    bool is_lenient = false;
    std::uint32_t place = 0;   // A number's first bit in the data section, or a pointer's index.
    unsigned bits = 0;         // Only for numbers.
    std::uint32_t preset = 0;  // The schema's default, with which the number is XORed.
    const CustomForm* custom = nullptr;
    ReadName read_known = nullptr;
    std::unique_ptr<const Plan> inner{};  // Describes the struct, or those in the list.
    bool is_empty = false;                // A member of a union that has no content.
  };
  // A member of a union is bound on first use, because a short command needs few of them.
  class Alternative {
   public:
    Alternative(std::uint16_t tag, std::function<Slot()> bind)
        : tag_(tag), bind_(std::move(bind)) {}
    Alternative(const Alternative&) = delete;
    ~Alternative() { delete slot_.load(); }

    std::uint16_t tag() const { return tag_; }
    const Slot& slot() const {
      const Slot* known = slot_;
      if (known != nullptr) return *known;
      auto made = std::make_unique<const Slot>(bind_());
      return slot_.compare_exchange_strong(known, made.get()) ? *made.release() : *known;
    }

   private:
    const std::uint16_t tag_;
    const std::function<Slot()> bind_;
    mutable std::atomic<const Slot*> slot_ = nullptr;
  };

  std::uint16_t words = 0;
  std::uint16_t pointers = 0;
  std::vector<Slot> slots{};
  // The unnamed union.
  const Shape* variant = nullptr;
  std::size_t variant_offset = 0;
  std::uint32_t tag_bit = 0;
  std::vector<std::unique_ptr<const Alternative>> alternatives{};
  // Types that write this whole struct with functions of their own.
  std::vector<Slot> whole{};

  void write(capnp::AnyStruct::Builder, const void* value) const;
  void read(Decoding&, capnp::AnyStruct::Reader, void* value) const;

 private:
  struct Out {
    kj::ArrayPtr<capnp::byte> data;
    Pointers::Builder pointers;
  };
  struct In {
    kj::ArrayPtr<const capnp::byte> data;
    Pointers::Reader pointers;
  };
  static void write_slot(Out&, const Slot&, const Shape&, const void*);
  static void write_pointer(capnp::AnyPointer::Builder, const Slot&, const Shape&, const void*);
  static void write_list(capnp::AnyPointer::Builder, const Slot&, const Shape&, const void*);
  static void write_map(capnp::AnyPointer::Builder, const Slot&, const Shape&, const void*);
  static void read_slot(Decoding&, const In&, const Slot&, const Shape&, void*);
  static void read_number(Decoding&, std::uint64_t, const Slot&, const Shape&, void*);
  static void read_pointer(Decoding&, capnp::AnyPointer::Reader, const Slot&, const Shape&, void*);
  static void read_text(Decoding&, capnp::Text::Reader, const Slot&, const Shape&, void*);
  static void read_list(Decoding&, capnp::AnyPointer::Reader, const Slot&, const Shape&, void*);
  static void read_map(Decoding&, capnp::AnyPointer::Reader, const Slot&, const Shape&, void*);
};

// Finds the place of each member in a schema.
class FieldBinder {
 public:
  using Plan = FieldCodec::Plan;
  using Slot = Plan::Slot;

  explicit FieldBinder(std::span<const CustomForm> forms) : forms_(forms) {}

  std::unique_ptr<const Plan> bind(const Shape& shape, capnp::StructSchema schema) {
    auto plan = std::make_unique<Plan>();
    const auto proto = schema.getProto().getStruct();
    plan->words = proto.getDataWordCount();
    plan->pointers = proto.getPointerCount();
    spread(*plan, shape, 0, schema);
    return plan;
  }

  // The same for the type of a codec, whose own form may use that codec.
  std::unique_ptr<const Plan> bind_root(const Shape& shape, capnp::StructSchema schema) {
    root_ = &shape;
    return bind(shape, schema);
  }

 private:
  const CustomForm* form_of(const Shape& shape) const {
    if (&shape == root_) return nullptr;
    for (auto forms : {forms_, common_forms()}) {
      const auto found = std::ranges::find(forms, &shape, &CustomForm::shape);
      if (found != forms.end()) return &*found;
    }
    return nullptr;
  }

  static void check(bool fits, std::string_view what, std::string_view name,
                    capnp::StructSchema schema) {
    const auto of = schema.getProto().getDisplayName();
    CLUSTER_CHECK(fits, "a list of fields fits its schema", std::string(what), std::string(name),
                  std::string(of.begin(), of.size()));
  }

  // Binds a value whose members are fields of `schema` itself.
  void spread(Plan& plan, const Shape& shape, std::size_t offset, capnp::StructSchema schema) {
    if (const CustomForm* form = form_of(shape)) {
      check(form->write_struct != nullptr, "not a struct:", "", schema);
      plan.whole.push_back({.shape = &shape, .offset = offset, .custom = form});
    } else if (shape.kind == Kind::variant) {
      bind_union(plan, shape, offset, schema);
    } else {
      check(shape.kind == Kind::record, "a type has no form:", "", schema);
      for (const ShapeMember& member : shape.members) bind_member(plan, member, offset, schema);
    }
  }

  void bind_member(Plan& plan, const ShapeMember& member, std::size_t offset,
                   capnp::StructSchema schema) {
    const std::string name =
        member.note.name.empty() ? camel_case(member.name) : std::string(member.note.name);
    offset += member.offset;
    KJ_IF_MAYBE (field, schema.findFieldByName(name.c_str())) {
      if (fits(*member.shape, field->getType())) {
        plan.slots.push_back(bind_field(*member.shape, offset, *field, member.note));
        return;
      }
    }
    const bool can_spread = member.shape->kind == Kind::record ||
                            member.shape->kind == Kind::variant || form_of(*member.shape);
    check(can_spread, "no such field:", name, schema);
    spread(plan, *member.shape, offset, schema);
  }

  void bind_union(Plan& plan, const Shape& shape, std::size_t offset, capnp::StructSchema schema) {
    check(plan.variant == nullptr, "it has only one union", "", schema);
    plan.variant = &shape;
    plan.variant_offset = offset;
    plan.tag_bit = 16 * schema.getProto().getStruct().getDiscriminantOffset();
    for (const ShapeMember& member : shape.members) {
      const std::string name(member.name);
      KJ_IF_MAYBE (field, schema.findFieldByName(name.c_str())) {
        check(fits(*member.shape, field->getType()), "another type:", name, schema);
        plan.alternatives.push_back(std::make_unique<const Plan::Alternative>(
            field->getProto().getDiscriminantValue(),
            [binder = *this, &member, found = *field]() mutable {
              return binder.bind_field(*member.shape, 0, found, member.note);
            }));
      } else {
        check(false, "no such union member:", name, schema);
      }
    }
  }

  bool fits(const Shape& shape, capnp::Type type) const {
    const Which which = type.which();
    if (const CustomForm* form = form_of(shape)) {
      return (form->write_struct != nullptr) == (which == Which::STRUCT) && bits_of(which) == 0;
    }
    switch (shape.kind) {
      case Kind::boolean: return which == Which::BOOL;
      case Kind::real: return which == Which::FLOAT64;
      case Kind::number:
      case Kind::choice: return bits_of(which) >= 8 && which != Which::FLOAT64;
      case Kind::signed_number:
      case Kind::duration:
      case Kind::wall_time:
      case Kind::amount: return bits_of(which) == 8 * shape.size && which != Which::FLOAT64;
      case Kind::text:
      case Kind::name: return which == Which::TEXT;
      case Kind::bytes: return which == Which::DATA;
      case Kind::list:
      case Kind::map: return which == Which::LIST;
      case Kind::optional: return which == Which::STRUCT && fits(*shape.item, type);
      case Kind::variant: return which == Which::STRUCT;
      case Kind::record:
        if (shape.members.empty()) return which == Which::VOID;
        return which == Which::STRUCT ||
               (shape.members.size() == 1 && fits(*shape.members[0].shape, type));
      case Kind::custom: break;
    }
    return false;
  }

  Slot bind_field(const Shape& shape, std::size_t offset, capnp::StructSchema::Field field,
                  FieldNote note) {
    const auto proto = field.getProto();
    const capnp::Type type = field.getType();
    Slot slot = bind_value(shape, offset, type, note);
    if (proto.getSlot().getHadExplicitDefault()) {
      CLUSTER_CHECK(type.which() == Which::UINT32, "only a UInt32 has a default other than 0");
      slot.preset = proto.getSlot().getDefaultValue().getUint32();
    }
    slot.name = proto.getName();
    slot.place = proto.getSlot().getOffset() * std::max(slot.bits, 1u);
    return slot;
  }

  Slot bind_value(const Shape& shape, std::size_t offset, capnp::Type type, FieldNote note) {
    const Which which = type.which();
    const CustomForm* form = form_of(shape);
    if (!form && shape.kind == Kind::record && shape.members.size() == 1 &&
        which != Which::STRUCT) {
      const ShapeMember& only = shape.members[0];
      return bind_value(*only.shape, offset + only.offset, type, only.note);
    }
    Slot slot{.shape = &shape,
              .offset = offset,
              .is_lenient = note.is_lenient,
              .bits = bits_of(which),
              .custom = form,
              .read_known = reader_of_known(shape),
              .is_empty = which == Which::VOID};
    const Shape& content = !form && shape.kind == Kind::optional ? *shape.item : shape;
    if (!form && &content != &shape) slot.custom = form_of(content);
    if (which == Which::STRUCT) slot.inner = bind(content, type.asStruct());
    if (which == Which::LIST && !slot.custom) bind_items(slot, content, type.asList());
    return slot;
  }

  void bind_items(Slot& slot, const Shape& shape, capnp::ListSchema list) {
    const bool has_structs = list.whichElementType() == Which::STRUCT;
    if (shape.kind == Kind::map) {
      auto plan = std::make_unique<Plan>();
      const auto schema = list.getStructElementType();
      const auto proto = schema.getProto().getStruct();
      plan->words = proto.getDataWordCount();
      plan->pointers = proto.getPointerCount();
      plan->slots.push_back(bind_field(shape_of<std::string>(), 0, schema.getFields()[0], {}));
      plan->slots.push_back(bind_field(*shape.item, 0, schema.getFields()[1], {}));
      slot.inner = std::move(plan);
    } else if (has_structs) {
      slot.inner = bind(*shape.item, list.getStructElementType());
    } else {
      CLUSTER_CHECK(list.whichElementType() == Which::TEXT && shape.item->text != nullptr,
                    "a list without a form of its own contains structs or texts");
      slot.read_known = reader_of_known(*shape.item);
    }
  }

  std::span<const CustomForm> forms_;
  const Shape* root_ = nullptr;
};

void FieldCodec::Plan::write(capnp::AnyStruct::Builder out, const void* value) const {
  for (const Slot& slot : whole) slot.custom->write_struct(out, at(value, slot.offset));
  Out to{out.getDataSection(), out.getPointerSection()};
  for (const Slot& slot : slots) write_slot(to, slot, *slot.shape, at(value, slot.offset));
  if (!variant) return;
  const void* body = at(value, variant_offset);
  const Alternative& current = *alternatives[variant->count(body)];
  put_number(to.data, tag_bit, 16, current.tag());
  const Slot& slot = current.slot();
  if (!slot.is_empty) write_slot(to, slot, *slot.shape, at(variant->content(body), slot.offset));
}

void FieldCodec::Plan::write_slot(Out& out, const Slot& slot, const Shape& shape,
                                  const void* value) {
  if (slot.bits > 0) {
    put_number(out.data, slot.place, slot.bits, load_number(value, shape.size) ^ slot.preset);
  } else {
    write_pointer(out.pointers[slot.place], slot, shape, value);
  }
}

void FieldCodec::Plan::write_pointer(capnp::AnyPointer::Builder out, const Slot& slot,
                                     const Shape& shape, const void* value) {
  if (shape.kind == Kind::optional) {
    if (shape.count(value) > 0) write_pointer(out, slot, *shape.item, shape.content(value));
  } else if (slot.inner && shape.kind != Kind::list && shape.kind != Kind::map) {
    slot.inner->write(out.initAsAnyStruct(slot.inner->words, slot.inner->pointers), value);
  } else if (slot.custom) {
    slot.custom->write_pointer(out, value);
  } else if (shape.kind == Kind::list) {
    write_list(out, slot, shape, value);
  } else if (shape.kind == Kind::map) {
    write_map(out, slot, shape, value);
  } else if (const ByteView text = shape.text(value); text.empty()) {
    return;
  } else if (shape.kind == Kind::bytes) {
    out.setAs<capnp::Data>(to_data(text));
  } else {
    out.setAs<capnp::Text>(capnp::Text::Reader(text.data(), text.size()));
  }
}

void FieldCodec::Plan::write_list(capnp::AnyPointer::Builder out, const Slot& slot,
                                  const Shape& shape, const void* value) {
  const std::size_t count = shape.count(value);
  if (count == 0) return;
  CLUSTER_CHECK(count <= std::numeric_limits<unsigned>::max(), "a list fits into a message");
  const auto size = static_cast<unsigned>(count);
  const void* items = shape.content(value);
  if (slot.inner) {
    auto list = out.initAsListOfAnyStruct(slot.inner->words, slot.inner->pointers, size);
    for (unsigned i = 0; i < size; ++i) slot.inner->write(list[i], at(items, i * shape.item->size));
    return;
  }
  auto list = out.initAs<TextList>(size);
  for (unsigned i = 0; i < size; ++i) {
    const ByteView text = shape.item->text(at(items, i * shape.item->size));
    list.set(i, capnp::Text::Reader(text.data(), text.size()));
  }
}

void FieldCodec::Plan::write_map(capnp::AnyPointer::Builder out, const Slot& slot,
                                 const Shape& shape, const void* value) {
  const std::vector<ShapeEntry> entries = shape.entries(value);
  if (entries.empty()) return;
  const Slot& key_slot = slot.inner->slots[0];
  const Slot& item_slot = slot.inner->slots[1];
  auto list = out.initAsListOfAnyStruct(slot.inner->words, slot.inner->pointers,
                                        static_cast<unsigned>(entries.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    auto entry = list[i];
    Out to{entry.getDataSection(), entry.getPointerSection()};
    write_slot(to, key_slot, *key_slot.shape, entries[i].key);
    write_slot(to, item_slot, *item_slot.shape, at(entries[i].item, item_slot.offset));
  }
}

void FieldCodec::Plan::read(Decoding& decoding, capnp::AnyStruct::Reader in, void* value) const {
  for (const Slot& slot : whole) slot.custom->read_struct(decoding, in, at(value, slot.offset));
  const In from{in.getDataSection(), in.getPointerSection()};
  for (const Slot& slot : slots) {
    read_slot(decoding, from, slot, *slot.shape, at(value, slot.offset));
  }
  if (!variant) return;
  const std::uint64_t tag = get_number(from.data, tag_bit, 16);
  const auto current = std::ranges::find(alternatives, tag, &Alternative::tag);
  if (current == alternatives.end()) return decoding.fail("its kind is not known here");
  void* body = variant->make(at(value, variant_offset),
                             static_cast<std::size_t>(current - alternatives.begin()));
  const Slot& slot = (*current)->slot();
  if (!slot.is_empty) read_slot(decoding, from, slot, *slot.shape, at(body, slot.offset));
}

void FieldCodec::Plan::read_slot(Decoding& decoding, const In& in, const Slot& slot,
                                 const Shape& shape, void* value) {
  if (slot.bits > 0) {
    read_number(decoding, get_number(in.data, slot.place, slot.bits) ^ slot.preset, slot, shape,
                value);
  } else {
    // Older peers send shorter structs; then the pointer is null.
    read_pointer(
        decoding,
        slot.place < in.pointers.size() ? in.pointers[slot.place] : capnp::AnyPointer::Reader(),
        slot, shape, value);
  }
}

void FieldCodec::Plan::read_number(Decoding& decoding, std::uint64_t number, const Slot& slot,
                                   const Shape& shape, void* value) {
  switch (shape.kind) {
    case Kind::choice:
      if (number <= shape.last) break;
      return decoding.fail("its " + slot.name + " has the unknown value " + std::to_string(number));
    case Kind::duration:
      shapes::as<Duration>(value) =
          read_duration(decoding, static_cast<std::int64_t>(number), slot.name);
      return;
    case Kind::wall_time:
      shapes::as<WallTime>(value) = read_wall_time(decoding, static_cast<std::int64_t>(number));
      return;
    case Kind::amount:
      if (slot.is_lenient || number <= static_cast<std::uint64_t>(Scalar::max().in_thousandths()))
        break;
      return decoding.fail("an amount of " + std::to_string(static_cast<std::int64_t>(number)) +
                           " thousandths is none");
    default: break;
  }
  store_number(value, shape.size, number);
}

void FieldCodec::Plan::read_pointer(Decoding& decoding, capnp::AnyPointer::Reader in,
                                    const Slot& slot, const Shape& shape, void* value) {
  if (shape.kind == Kind::optional) {
    if (!in.isNull()) read_pointer(decoding, in, slot, *shape.item, shape.make(value, 1));
  } else if (slot.inner && shape.kind != Kind::list && shape.kind != Kind::map) {
    slot.inner->read(decoding, in.getAs<capnp::AnyStruct>(), value);
  } else if (slot.custom) {
    slot.custom->read_pointer(decoding, in, value);
  } else if (shape.kind == Kind::list) {
    read_list(decoding, in, slot, shape, value);
  } else if (shape.kind == Kind::map) {
    read_map(decoding, in, slot, shape, value);
  } else if (shape.kind == Kind::bytes) {
    const auto data = in.getAs<capnp::Data>();
    shape.set_text(value, ByteView(reinterpret_cast<const char*>(data.begin()), data.size()));
  } else {
    read_text(decoding, in.getAs<capnp::Text>(), slot, shape, value);
  }
}

void FieldCodec::Plan::read_text(Decoding& decoding, capnp::Text::Reader in, const Slot& slot,
                                 const Shape& shape, void* value) {
  const ByteView text(in.begin(), in.size());
  if (shape.kind == Kind::name) {
    if (text.empty() && slot.is_lenient) return;
    if (decoding.known && slot.read_known) {
      return slot.read_known(decoding, in, shape.subject, value);
    }
    if (!rules::is_id_of(shape.subject, text)) {
      return decoding.fail(
          rules::problem_of_id("the id of the " + std::string(shape.subject), text));
    }
  }
  shape.set_text(value, text);
}

void FieldCodec::Plan::read_list(Decoding& decoding, capnp::AnyPointer::Reader in, const Slot& slot,
                                 const Shape& shape, void* value) {
  if (in.isNull()) return;
  const std::size_t size = shape.item->size;
  if (slot.inner) {
    const auto list = structs_in(decoding, in);
    void* items = shape.make(value, list.size());
    for (unsigned i = 0; i < list.size(); ++i) {
      slot.inner->read(decoding, list[i], at(items, i * size));
    }
    return;
  }
  const auto list = in.getAs<TextList>();
  void* items = shape.make(value, list.size());
  for (unsigned i = 0; i < list.size(); ++i) {
    read_text(decoding, list[i], slot, *shape.item, at(items, i * size));
  }
}

void FieldCodec::Plan::read_map(Decoding& decoding, capnp::AnyPointer::Reader in, const Slot& slot,
                                const Shape& shape, void* value) {
  if (in.isNull()) return;
  const Slot& key_slot = slot.inner->slots[0];
  const Slot& item_slot = slot.inner->slots[1];
  for (auto entry : structs_in(decoding, in)) {
    const In from{entry.getDataSection(), entry.getPointerSection()};
    std::string key;
    read_slot(decoding, from, key_slot, *key_slot.shape, &key);
    bool is_new = false;
    void* item = shape.entry(value, key, is_new);
    if (!is_new) return decoding.fail("an entry of " + slot.name + " is given twice");
    read_slot(decoding, from, item_slot, *item_slot.shape, at(item, item_slot.offset));
  }
}

FieldCodec::FieldCodec(const Shape& shape, capnp::StructSchema schema,
                       std::span<const CustomForm> forms)
    : plan_(FieldBinder(forms).bind_root(shape, schema)) {}
FieldCodec::~FieldCodec() = default;

void FieldCodec::write(capnp::AnyStruct::Builder out, const void* value) const {
  plan_->write(out, value);
}
void FieldCodec::read(Decoding& decoding, capnp::AnyStruct::Reader in, void* value) const {
  plan_->read(decoding, in, value);
}

}  // namespace cluster::wire

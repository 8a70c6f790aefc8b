@0xc3f1d07a9b24e685;
# The content of a backup's frames; src/replog/recovery/backup.hpp describes each part. Backups are
# kept for years: fields may be added, but never renumbered or reused.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("cluster::schema::backup");

struct Head {
  version @0 :UInt32;
  cluster @1 :UInt64;
  member @2 :UInt64;
  first @3 :UInt64;
  end @4 :UInt64;
  decidedEnd @5 :UInt64;
  term @6 :UInt64;
  takenAt @7 :Int64;              # Milliseconds since 1970.
  hasSnapshot @8 :Bool;
  snapshotSize @9 :UInt64;
  snapshotChecksum @10 :UInt32;
  content @11 :UInt8;             # The kind of the log's content: a number of LogContent.
  isVouched @12 :Bool;            # The writer refuses replicas that lack the data.
  members @13 :List(UInt64);      # The ids of the log's members. Empty: they are not known.
}

struct Entry {
  position @0 :UInt64;
  data @1 :Data;
}

struct End {
  entries @0 :UInt64;
  checksum @1 :UInt32;            # The CRC-32C of the bodies of all earlier frames.
}

struct Part {
  union {
    none @0 :Void;                # An empty message; never valid.
    head @1 :Head;
    snapshot @2 :Data;
    entries @3 :List(Entry);
    end @4 :End;
    proposals @5 :List(Entry);    # Release 1.0 refuses this part.
  }
}

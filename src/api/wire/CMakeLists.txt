# The log uses this part: frames, and helpers for Cap'n Proto.
cluster_layer(wire_core LINK cluster_base_core NEEDS capnp SOURCES capnp_io.cpp frame.cpp)
cluster_layer(wire LINK cluster_wire_core cluster_model PRIVATE cluster_schema NEEDS json)

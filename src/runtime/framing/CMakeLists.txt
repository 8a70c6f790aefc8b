cluster_layer(wire_core LINK cluster_base_core NEEDS capnp)

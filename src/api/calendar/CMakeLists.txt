cluster_layer(calendar COLD LINK cluster_model NEEDS cctz)

models: 2

go-names: true
models: 2

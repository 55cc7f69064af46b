extern alias client;
// The client and GrainDb.Interfaces both compile this class, and both show their internals to this project.

global using ErrorText = client::GrainDb.Shared.ErrorText;

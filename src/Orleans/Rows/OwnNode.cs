using GrainDb.Client;

namespace GrainDb.Providers.Rows;

/// <summary>The node in this silo, for providers without a connection string.</summary>
/// <param name="Client">It answers only once the silo is active.</param>
/// <param name="HttpPort">Null if the node serves no HTTP.</param>
internal sealed record OwnNode(GrainDbClient Client, int? HttpPort);

namespace GrainDb.Interfaces.Access;

/// <summary>A join token without its secret. It never changes.</summary>
/// <param name="Id">12 hex digits; not secret.</param>
/// <param name="Name">For people. Several tokens can have the same name.</param>
/// <param name="CreatedAt">When it was created.</param>
/// <param name="ExpiresAt">From then on, no node can join with it.</param>
public sealed record JoinTokenInfo(string Id, string Name, DateTimeOffset CreatedAt, DateTimeOffset ExpiresAt);

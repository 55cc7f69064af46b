namespace GrainDb.Interfaces.Access;

/// <summary>
/// The tokens with which new nodes join the cluster. Only a cluster with its own membership has this service. All
/// methods fail with <see cref="Errors.GrainDbException"/>.
/// </summary>
public interface IJoinTokens
{
    /// <summary>Creates a token, unless the cluster has <see cref="JoinTokenLimits.MaxTokens"/> already.</summary>
    /// <param name="name">For people.</param>
    /// <param name="lifetime">Above zero, and at most <see cref="JoinTokenLimits.MaxLifetime"/>.</param>
    /// <param name="cancellationToken">Ends the waiting. The token may still be stored.</param>
    /// <returns>
    /// The token's description and its text. The text begins with <c>gdbjoin_</c> and is secret. No other call returns
    /// it.
    /// </returns>
    Task<(JoinTokenInfo Info, string Token)> CreateAsync(
        string name,
        TimeSpan lifetime,
        CancellationToken cancellationToken
    );

    /// <summary>Lists the tokens, in any order.</summary>
    Task<IReadOnlyList<JoinTokenInfo>> ListAsync(CancellationToken cancellationToken);

    /// <summary>Revokes a token. Nodes that have joined with it stay in the cluster.</summary>
    /// <returns>False if no token has this id.</returns>
    Task<bool> RevokeAsync(string id, CancellationToken cancellationToken);
}

using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Errors;
using GrainDb.Membership.Trust;
using GrainDb.Membership.Wire;
using ErrorCode = GrainDb.Interfaces.Errors.ErrorCode;

namespace GrainDb.Membership;

/// <summary>Join tokens for the HTTP API. The group's value has their hashes.</summary>
internal sealed class JoinTokens(Func<GroupMember> member, TimeProvider time) : IJoinTokens
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(4);

    public async Task<(JoinTokenInfo Info, string Token)> CreateAsync(
        string name,
        TimeSpan lifetime,
        CancellationToken cancellationToken
    )
    {
        var token = JoinToken.Create(member().Trust.Fingerprint);
        var stored = token.ToStored(name, time.GetUtcNow(), lifetime);
        return (await ChangeAsync(new TokenChange(stored, null), cancellationToken)).Any(info => info.Id == token.Id)
            ? (stored.Info, token.Text)
            : throw new GrainDbException(
                Failure.NotApplied(
                    ErrorCode.InvalidRequest,
                    $"a cluster has at most {JoinTokenLimits.MaxTokens} join tokens; revoke one"
                )
            );
    }

    public async Task<IReadOnlyList<JoinTokenInfo>> ListAsync(CancellationToken cancellationToken) =>
        await ChangeAsync(new TokenChange(null, null), cancellationToken);

    /// <summary>Looks first, because a removal that had to be repeated finds nothing either.</summary>
    public async Task<bool> RevokeAsync(string id, CancellationToken cancellationToken)
    {
        if (!(await ListAsync(cancellationToken)).Any(info => info.Id == id))
            return false;
        await ChangeAsync(new TokenChange(null, id), cancellationToken);
        return true;
    }

    private async Task<JoinTokenInfo[]> ChangeAsync(TokenChange change, CancellationToken cancellationToken)
    {
        const string Silent = "the leader of the membership group does not respond";
        return await member().Link.AskAsync(Calls.Tokens, change, CallTimeout, cancellationToken)
            ?? throw new GrainDbException(
                change is (null, null)
                    ? Failure.NotApplied(ErrorCode.Unavailable, Silent)
                    : Failure.Unknown(ErrorCode.OutcomeUnknown, Silent)
            );
    }
}

using GrainDb.Api.Keys;
using GrainDb.Api.Keyspaces;
using GrainDb.Client.Core.Backend;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Server.Backend;

/// <summary>The registrations of unique rules through the node in this silo.</summary>
internal sealed class NodeUniqueRules(NodeAccess node) : IUniqueBackend
{
    private IUniqueRules Rules => node.Get<IUniqueRules>();

    public Task<RuleStatus> GetAsync(string keyspace, string name, CancellationToken cancellationToken) =>
        CallAsync(keyspace, name, deadline => Rules.GetAsync(keyspace, name, deadline.Token), cancellationToken);

    public Task<RuleStatus> RegisterAsync(
        string keyspace,
        string name,
        byte[] definition,
        CancellationToken cancellationToken
    ) =>
        CallAsync(
            keyspace,
            name,
            deadline =>
                Rules.RegisterAsync(
                    keyspace,
                    UniqueRulesApi.Bind(name, definition),
                    notAfter: default,
                    deadline.Left,
                    deadline.Token
                ),
            cancellationToken
        );

    public Task<RuleStatus> CompleteAsync(
        string keyspace,
        string name,
        string ticket,
        CancellationToken cancellationToken
    ) =>
        CallAsync(
            keyspace,
            name,
            deadline => Rules.CompleteAsync(keyspace, name, UniqueRulesApi.BindTicket(ticket), deadline.Token),
            cancellationToken
        );

    /// <summary>The write that waits for such a call has no effect, whatever becomes of the registration.</summary>
    private async Task<RuleStatus> CallAsync(
        string keyspace,
        string name,
        Func<Deadline, Task<UniqueRuleStatus>> attempt,
        CancellationToken cancellationToken
    )
    {
        var status = await NodeCatalog.CallAsync(
            node,
            new("unique_rule", keyspace),
            attempt,
            NodeOutcome.NotApplied,
            cancellationToken
        );
        var view = UniqueRuleView.Of(name, status);
        return new(view.State, view.Prefix, view.Suffix, view.Inherited == true, view.VerifiedAt, view.Ticket);
    }
}

using System.CommandLine;
using System.Text.Json;
using GrainDb.Cli.Data;
using GrainDb.Cli.Running;
using GrainDb.Client;
using GrainDb.Client.Http;
using GrainDb.Client.Leasing;

namespace GrainDb.Cli.Leases;

/// <summary>A verb that sends one request about a lease that exists.</summary>
internal abstract class LeaseVerb : Verb
{
    private readonly Argument<string> _id = new("ID") { Description = "The id that graindb lease grant has printed." };

    protected LeaseVerb(string name, string description)
        : base(name, description) => Add(_id);

    protected abstract Call Ask(string id);

    protected abstract void Print(VerbContext context, string id, JsonElement answer);

    protected sealed override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var id = LeaseIds.Check(context.Get(_id));
        try
        {
            Print(context, id, await context.Connection.ReadAsync(Ask(id), cancellationToken));
            return ExitCode.Success;
        }
        catch (GrainDbException exception) when (exception.Code == HttpLeaseCalls.LeaseEnded)
        {
            throw new VerbException($"The lease {id} has ended.", ExitCode.No);
        }
    }
}

using System.CommandLine;
using GrainDb.Cli.Running;
using GrainDb.Client.Remote;

namespace GrainDb.Cli.Sagas;

internal sealed class SignalSagaVerb : SagaVerb
{
    private readonly Argument<string> _id = IdArgument();
    private readonly Argument<string> _name = new("NAME") { Description = "The signal's name." };
    private readonly Argument<string?> _value = new("VALUE")
    {
        Description = "A value for later steps: JSON, or else a string. Default: none.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    public SignalSagaVerb()
        : base(
            "signal",
            """
            Send a signal for which a step may wait.
            Only the first signal of a name counts.
            Example: graindb saga signal trip-4711 approved '{"by":"ada"}'
            """
        )
    {
        Add(_id);
        Add(_name);
        Add(_value);
    }

    protected override Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken) =>
        ChangeAsync(
            context,
            SagaCalls.Signal(context.Get(_id), context.Get(_name), ToDocument(context.Get(_value), "The value")),
            cancellationToken
        );
}

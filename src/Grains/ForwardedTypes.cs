using System.Runtime.CompilerServices;
using GrainDb.Grains.Node;

[assembly: TypeForwardedTo(typeof(NodeStartException))]
